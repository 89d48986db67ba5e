/**
 * Connects the port for members to the audit log, which is opened later because it needs the
 * store. Until then, refusals on that port are only warnings.
 */
import { notServing } from '../../domain/errors.ts';
import type { PeerAudit } from '../../cluster/peer/member-requests.ts';
import type { PeerTransport } from '../../cluster/peer/peer-transport.ts';
import type { AccessControl } from '../../security/access-control.ts';
import type { StreamEntry } from '../../security/audit/audit-trail.ts';

export class MemberAudit implements PeerAudit {
  /** Null: this server has no port for members. */
  transport: Pick<PeerTransport, 'sendAudit'> | null = null;
  /** Null: not open yet. */
  access: Pick<AccessControl, 'required' | 'audit' | 'trail'> | null = null;

  refused(address: string, reason: string): void {
    if (this.access?.required !== true) return;
    const call = { method: 'peer connection', forwarded: false, client: null };
    this.access.audit.refused({ ...call, caller: null, address, target: reason });
  }

  async store(entries: readonly StreamEntry[]): Promise<void> {
    if (this.access === null) throw notServing('the member is starting');
    await this.access.trail.append(entries);
  }
}

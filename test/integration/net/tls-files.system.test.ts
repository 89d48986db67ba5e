// Certificates and authorities that change while a server runs: which certificate it presents, and
// which ones it accepts, at each time after the change.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { TlsRotation } from '../../../src/runtime/net/tls/tls-rotation.ts';
import type { Moment, TlsContents } from '../../../src/runtime/net/tls/tls-rotation.ts';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { SPREAD_MILLIS, TRUSTED_AFTER_MILLIS } from '../../../src/runtime/net/tls/trusted-authorities.ts';
import { QUIET_MILLIS } from '../../../src/runtime/net/watch-files.ts';
import { RELOAD_MILLIS, TlsFileError, TlsFiles } from '../../../src/runtime/net/tls/tls-files.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';
import { CertificateAuthority } from '../../tooling/kubernetes/certificates.ts';
import type { KeyPair } from '../../tooling/kubernetes/certificates.ts';

const NAMES = ['DNS:localhost'];

/** The contents of a Secret: a certificate, its key, and the authority. */
interface Secret extends KeyPair {
  readonly authority: string;
}

let directory: TemporaryDirectory;
let old: { readonly first: Secret; readonly renewed: Secret };
let fresh: Secret;

beforeAll(async () => {
  directory = await temporaryDirectory();
  const issuer = async (): Promise<(name: string) => Secret> => {
    const authority = new CertificateAuthority((await temporaryDirectory()).path);
    return (name) => ({ ...authority.peer(name, NAMES), authority: authority.certificate });
  };
  const [before, after] = [await issuer(), await issuer()];
  old = { first: before('first'), renewed: before('renewed') };
  fresh = after('fresh');
  return () => directory.remove();
}, 60_000);

/** A member whose files and clock the test controls. */
class Member {
  readonly clock = new ManualClock();
  readonly warnings: string[] = [];
  readonly #path: string;
  readonly files: TlsFiles;

  constructor(name: string, secret: Secret) {
    this.#path = join(directory.path, name);
    this.write(secret);
    const logger = { ...silentLogger, warn: (message: string) => this.warnings.push(message) };
    const authority = `${this.#path}.ca`;
    const paths = { certificate: `${this.#path}.crt`, key: `${this.#path}.key`, authority, clientAuthority: authority };
    this.files = new TlsFiles(paths, { clock: this.clock, logger });
  }

  write({ certificate, key, authority }: Secret): void {
    copyFileSync(certificate, `${this.#path}.crt`);
    copyFileSync(key, `${this.#path}.key`);
    copyFileSync(authority, `${this.#path}.ca`);
  }

  /** Advances the clock, and then reads the files. */
  async pass(millis: number): Promise<void> {
    this.clock.advance(millis);
    await this.files.reload();
  }

  get shows(): TlsMaterial {
    return this.files.forMembers.current;
  }
}

function contentsOf({ certificate, key, authority }: Secret): TlsContents {
  const [bundle, clientAuthority] = [readFileSync(authority), readFileSync(authority)];
  return { certificate: readFileSync(certificate), key: readFileSync(key), authority: bundle, clientAuthority };
}

/** The rotation alone, without files. */
function rotationOf(secret: Secret) {
  const rotation = new TlsRotation(contentsOf(secret));
  const at = (millis: number): Moment => ({ millis, micros: 0 });
  return {
    shown: () => rotation.shown?.cert,
    replace: (contents: TlsContents, millis: number) => rotation.replace(contents, at(millis)),
    trusts: ({ authority }: Secret, millis: number) =>
      String(rotation.trusted('authority', at(millis))).includes(readFileSync(authority, 'utf8').trim()),
  };
}

const members: Member[] = [];
const member = (name: string, secret = old.first): Member => {
  const made = new Member(name, secret);
  members.push(made);
  return made;
};

afterEach(() => {
  for (const { files } of members.splice(0)) files.close();
});

/** Whether both sides accept each other's certificate. */
async function meet(server: Member, client: Member): Promise<boolean> {
  const { ca, ...own } = server.shows;
  const listener = createServer({ ...own, ca: ca ?? '', requestCert: true, rejectUnauthorized: true });
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const { port } = listener.address() as { port: number };
  const { ca: trusted, ...shown } = client.shows;
  try {
    return await new Promise<boolean>((resolve) => {
      listener.once('secureConnection', () => resolve(true));
      listener.once('tlsClientError', () => resolve(false));
      const socket = connect({ port, host: '127.0.0.1', servername: 'localhost', ca: trusted ?? '', ...shown });
      socket.on('error', () => resolve(false));
      listener.once('close', () => socket.destroy());
    });
  } finally {
    listener.close();
  }
}

describe('a renewed certificate', () => {
  it('is presented by a running server to new connections', async () => {
    const one = member('served');
    const service = await startService({ tls: one.files.forClients });
    const serial = (): Promise<string> =>
      new Promise((resolve, reject) => {
        const { ca, cert, key } = one.shows;
        const options = { port: service.port, host: '127.0.0.1', servername: 'localhost', ALPNProtocols: ['h2'] };
        const socket = connect({ ...options, ca: ca ?? '', cert, key }, () => {
          resolve(socket.getPeerCertificate().serialNumber);
          socket.destroy();
        });
        socket.on('error', reject);
      });
    const before = await serial();
    one.write(old.renewed);
    one.clock.advance(RELOAD_MILLIS);
    await expect.poll(serial, { timeout: 10_000 }).not.toBe(before);
    await service.stop();
  });

  it('is read before the next poll if the files are watched', async () => {
    const one = member('watched');
    const before = one.shows.cert;
    one.files.watch();
    one.write(old.renewed);
    let passed = 0;
    const shown = (): Uint8Array => {
      passed += QUIET_MILLIS;
      if (passed < RELOAD_MILLIS) one.clock.advance(QUIET_MILLIS);
      return one.shows.cert;
    };
    await expect.poll(shown, { timeout: 30_000 }).not.toEqual(before);
  });

  it('is not used without its key, which is logged once', async () => {
    const one = member('halfway');
    const before = one.shows.cert;
    one.write({ ...old.renewed, key: old.first.key });
    for (let times = 0; times < 3; times++) await one.pass(RELOAD_MILLIS);
    expect(one.shows.cert).toEqual(before);
    expect(one.warnings).toHaveLength(1);
    one.write(old.renewed);
    await one.pass(RELOAD_MILLIS);
    expect(one.shows.cert).not.toEqual(before);
  });
});

describe('a new authority', () => {
  /** The longest time until a changed Secret is in the files of a node. */
  const LAG = 150_000;

  it('may replace the old one in all Secrets at once, and members never reject each other', async () => {
    const [quick, slow] = [member('quick'), member('slow')];
    quick.write(fresh);
    for (let time = 0; time <= 2 * TRUSTED_AFTER_MILLIS; time += 30_000) {
      if (time === LAG) slow.write(fresh);
      await Promise.all([quick.pass(30_000), slow.pass(30_000)]);
      expect([time, await meet(quick, slow), await meet(slow, quick)]).toEqual([time, true, true]);
    }
    expect(quick.shows.cert).toEqual(slow.shows.cert);
  });

  it('is trusted at once; its certificate is presented once all members trust it; the old one is dropped last', async () => {
    const one = member('timed');
    const [before, after] = [member('before'), member('after', fresh)];
    const { cert } = one.shows;
    one.write(fresh);
    await one.pass(RELOAD_MILLIS);
    expect([await meet(one, before), one.shows.cert.equals(cert)]).toEqual([true, true]);
    await one.pass(SPREAD_MILLIS - 1);
    expect(one.shows.cert.equals(cert)).toBe(true);
    await one.pass(1);
    expect(one.shows.cert.equals(cert)).toBe(false);
    expect(await meet(one, after)).toBe(true);
    const trusts = (): boolean => String(one.shows.ca).includes(String(before.shows.ca).trim());
    expect(trusts()).toBe(true);
    await one.pass(TRUSTED_AFTER_MILLIS - SPREAD_MILLIS - 1);
    expect(trusts()).toBe(true);
    await one.pass(1);
    expect(trusts()).toBe(false);
  });

  it('replaces nothing while another file is unusable', () => {
    const { shown, replace, trusts } = rotationOf(old.first);
    const broken = { ...contentsOf(fresh), clientAuthority: Buffer.from('no certificate') };
    expect(() => replace(broken, 0)).toThrow('it contains no certificate');
    // All members still present certificates of the old authority.
    expect(() => replace(broken, TRUSTED_AFTER_MILLIS)).toThrow('it contains no certificate');
    expect([trusts(old.first, TRUSTED_AFTER_MILLIS), shown()]).toEqual([true, contentsOf(old.first).certificate]);
    replace(contentsOf(fresh), TRUSTED_AFTER_MILLIS);
    expect(trusts(fresh, TRUSTED_AFTER_MILLIS)).toBe(true);
  });

  it('takes effect without a wait when the old certificate has expired', async () => {
    const one = member('expired');
    const { cert } = one.shows;
    one.clock.micros = (one.files.expiresAt + 1) * 1e6;
    one.write(fresh);
    await one.pass(RELOAD_MILLIS);
    expect(one.shows.cert.equals(cert)).toBe(false);
  });
});

describe('a certificate that expires', () => {
  const DAY_MILLIS = 24 * 3600 * 1000;

  it('is reported once a day from 30 days ahead, until it is renewed', async () => {
    const one = member('expiring');
    const daysBefore = (days: number): void => {
      one.clock.micros = one.files.expiresAt * 1e6 - days * DAY_MILLIS * 1000;
    };
    daysBefore(30);
    await one.files.reload();
    expect(one.warnings).toEqual([]);
    one.clock.micros++;
    await one.files.reload();
    const warning = 'the TLS certificate expires in 29 days; replace the file, a restart is not needed';
    expect(one.warnings).toEqual([warning]);
    one.clock.jump(DAY_MILLIS - 1);
    await one.files.reload();
    expect(one.warnings).toEqual([warning]);
    one.clock.jump(1);
    await one.files.reload();
    expect(one.warnings).toEqual([warning, warning.replace('29', '28')]);
    daysBefore(0);
    one.clock.jump(DAY_MILLIS);
    await one.files.reload();
    expect(one.warnings.at(-1)).toMatch(/^the TLS certificate has expired; /);
  });

  it('does not replace one that is still valid', async () => {
    const one = member('replaced');
    const { cert } = one.shows;
    one.clock.micros = Date.now() * 1000;
    const from = new Date('2020-01-01');
    const authority = createAuthority({ name: 'late', from, until: new Date('2100-01-01') });
    const until = new Date('2021-01-01');
    const expired = issueCertificate(authority, { name: 'a', hosts: [], purposes: ['client'], from, until });
    writeFileSync(join(directory.path, 'replaced.crt'), expired.certificate);
    writeFileSync(join(directory.path, 'replaced.key'), expired.key);
    await one.pass(2 * SPREAD_MILLIS);
    await one.files.reload();
    expect([one.shows.cert, one.files.usable]).toEqual([cert, false]);
    expect(one.warnings).toEqual(['cannot reload TLS files; the previous certificates stay in use']);
  });

  it('expires with its authority', () => {
    const until = (text: string): Date => new Date(text);
    const from = until('2020-01-01');
    const authority = createAuthority({ name: 'short', from, until: until('2030-01-01') });
    const subject = { name: 'a', hosts: [], purposes: ['client'], from } as const;
    const issued = issueCertificate(authority, { ...subject, until: until('2040-01-01') });
    const write = (name: string, text: string): string => {
      const path = join(directory.path, name);
      writeFileSync(path, text);
      return path;
    };
    const paths = { certificate: write('short.crt', issued.certificate), key: write('short.key', issued.key) };
    const files = new TlsFiles(
      { ...paths, authority: write('short.ca', authority.certificate), clientAuthority: null },
      { clock: new ManualClock(), logger: silentLogger },
    );
    expect(files.expiresAt).toBe(until('2030-01-01').getTime() / 1000);
    files.close();
  });
});

describe('files with a byte order mark', () => {
  it('are read without it', () => {
    const marked = (name: string, path: string): string => {
      const copy = join(directory.path, `marked.${name}`);
      writeFileSync(copy, Buffer.concat([Buffer.of(0xef, 0xbb, 0xbf), readFileSync(path)]));
      return copy;
    };
    const { certificate, key, authority } = old.first;
    const paths = { certificate: marked('crt', certificate), key: marked('key', key), clientAuthority: null };
    const files = new TlsFiles(
      { ...paths, authority: marked('ca', authority) },
      { clock: new ManualClock(), logger: silentLogger },
    );
    expect(files.forMembers.current).toMatchObject({ cert: readFileSync(certificate), key: readFileSync(key) });
    files.close();
  });
});

describe('unusable files at the start', () => {
  let paths: { certificate: string; key: string; authority: string; clientAuthority: null };
  beforeEach(() => {
    const { certificate, key, authority } = old.first;
    paths = { certificate, key, authority, clientAuthority: null };
  });
  const failure = (change: Partial<typeof paths>): TlsFileError => {
    try {
      new TlsFiles({ ...paths, ...change }, { clock: new ManualClock(), logger: silentLogger }).close();
    } catch (error) {
      if (error instanceof TlsFileError) return error;
      throw error;
    }
    throw new Error('they can');
  };

  it('are reported by name and with the reason', () => {
    expect(failure({ key: '/no/such' })).toMatchObject({
      part: 'key',
      message: expect.stringContaining('ENOENT') as string,
    });
    const empty = join(directory.path, 'empty');
    writeFileSync(empty, '');
    expect(failure({ authority: empty })).toMatchObject({
      part: 'authority',
      message: `${empty}: it contains no certificate`,
    });
    expect(failure({ key: fresh.key })).toMatchObject({
      part: 'key',
      message: `${fresh.key}: it is not the key of the certificate`,
    });
  });
});

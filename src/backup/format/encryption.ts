/**
 * Keys, and the sealing of a file's sections. Layout: src/backup/FORMAT.md.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { crc32 } from 'node:zlib';
import { errorMessage } from '../../lib/error-message.ts';
import { secretText } from '../../lib/text/secret-text.ts';
import { BackupError } from '../backup-error.ts';

const KEY_BYTES = 32;
const KEY_FILE_BYTES_MAX = 4096;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const CRC_BYTES = 4;

/** Protects a section of a file. `place` says where it belongs; elsewhere it does not open. */
export interface Seal {
  /** How many bytes `close` adds. */
  readonly overhead: number;
  close(place: string, bytes: Uint8Array): readonly Uint8Array[];
  /** Returns null if the section was altered or moved. */
  open(place: string, sealed: Buffer): Buffer | null;
}

/** Reads 32 bytes as hexadecimal digits, as base64, or raw. Rejects with INVALID_ARGUMENT. */
export async function readKeyFile(path: string): Promise<Uint8Array> {
  // The path may name a pipe, or a device without an end.
  const bytes = await buffer(createReadStream(path, { end: KEY_FILE_BYTES_MAX })).catch((cause: unknown) => {
    throw new BackupError('INVALID_ARGUMENT', `cannot read the key file ${path}: ${errorMessage(cause)}`, { cause });
  });
  const text = bytes.length > KEY_FILE_BYTES_MAX ? '' : textOf(bytes);
  const digits = text.replace(/\s/g, '');
  if (/^[\da-f]{64}$/i.test(digits)) return Buffer.from(digits, 'hex');
  if (/^[\w+/-]{43}=?$/.test(digits)) return Buffer.from(digits, 'base64');
  // Text of 32 bytes is a password, or a key that is too short.
  if (bytes.length === KEY_BYTES && !/^[\s!-~]+$/.test(text)) return bytes;
  throw new BackupError(
    'INVALID_ARGUMENT',
    `the key file ${path} must hold 32 random bytes: 64 hexadecimal digits, base64, or raw; create one with "openssl rand -hex 32"`,
  );
}

function textOf(bytes: Uint8Array): string {
  try {
    return secretText(bytes);
  } catch {
    return '';
  }
}

/** Derives a key for one purpose in one lineage. */
export function deriveKey(key: Uint8Array, lineage: string, purpose: 'records' | 'manifest'): Buffer {
  return Buffer.from(hkdfSync('sha256', key, lineage, `graveyar archive ${purpose}`, KEY_BYTES));
}

/** Returns a seal that uses AES-256-GCM if there is a key, and a CRC-32 otherwise. */
export function sealOf(key: Uint8Array | null, lineage: string): Seal {
  return key === null ? CHECKSUM : encryption(deriveKey(key, lineage, 'records'));
}

const CHECKSUM: Seal = {
  overhead: CRC_BYTES,
  close(place, bytes) {
    const crc = Buffer.alloc(CRC_BYTES);
    crc.writeUInt32BE(crc32(bytes, crc32(place)));
    return [crc, bytes];
  },
  open(place, sealed) {
    const bytes = sealed.subarray(CRC_BYTES);
    return sealed.length >= CRC_BYTES && sealed.readUInt32BE() === crc32(bytes, crc32(place)) ? bytes : null;
  },
};

function encryption(key: Buffer): Seal {
  return {
    overhead: NONCE_BYTES + TAG_BYTES,
    close(place, bytes) {
      const nonce = randomBytes(NONCE_BYTES);
      const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(place));
      return [nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()];
    },
    open(place, sealed) {
      if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
      const cipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES));
      cipher.setAAD(Buffer.from(place)).setAuthTag(sealed.subarray(-TAG_BYTES));
      const bytes = cipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
      try {
        cipher.final();
        return bytes;
      } catch {
        return null;
      }
    },
  };
}

/**
 * Lets TLS rotation run 20 times as fast in the process that loads it, with `--import` or as a
 * module: a new authority counts as known to all after 9 seconds instead of 3 minutes. Everything
 * else keeps its pace.
 */
import { TlsRotation } from '../../../src/runtime/net/tls/tls-rotation.ts';
import type { Moment } from '../../../src/runtime/net/tls/tls-rotation.ts';

const FACTOR = 20;
const fast = ({ millis, micros }: Moment): Moment => ({ millis: millis * FACTOR, micros });

const { prototype } = TlsRotation;
// eslint-disable-next-line @typescript-eslint/unbound-method -- they are called with their object
const { trusted, replace, advance } = prototype;
prototype.trusted = function (part, moment) {
  return trusted.call(this, part, fast(moment));
};
prototype.replace = function (contents, moment) {
  replace.call(this, contents, fast(moment));
};
prototype.advance = function (moment) {
  return advance.call(this, fast(moment));
};

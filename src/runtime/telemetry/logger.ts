/**
 * The logger port of all layers. Must not know where the lines go (pino-logger.ts). Log one line
 * for each event that an operator may act on, and nothing for each request.
 */

/** From the least to the most verbose. `silent` logs nothing. */
export const LOG_LEVELS = ['silent', 'fatal', 'error', 'warn', 'info', 'debug'] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * Structured fields of a line. Names are camelCase. An error belongs in the field `error`, and is
 * printed with its cause.
 */
export type LogFields = Readonly<Record<string, unknown>>;

/** Writes log lines. Never throws. The line is written when a method returns. */
export interface Logger {
  /** The process is about to end because of this. */
  fatal(message: string, fields?: LogFields): void;
  /** Something failed that should not fail. */
  error(message: string, fields?: LogFields): void;
  /** Something an operator should look at soon. */
  warn(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  debug(message: string, fields?: LogFields): void;
  /** A logger that adds these fields to every line. */
  child(fields: LogFields): Logger;
}

/** Logs nothing. For tests and for embedding. */
export const silentLogger: Logger = {
  fatal: () => undefined,
  error: () => undefined,
  warn: () => undefined,
  info: () => undefined,
  debug: () => undefined,
  child: () => silentLogger,
};

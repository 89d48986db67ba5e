/**
 * Reads the public conformance data of etcd-raft from the folder that RAFT_CONFORMANCE_DATA names,
 * or else from `../shared/raft-conformance`. If the variable is set, the data is required. Without
 * the variable and that folder, its tests count as skipped.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Program, ProgramStep } from './harness/program.ts';

const GIVEN = process.env['RAFT_CONFORMANCE_DATA'];
const FOLDER = GIVEN ?? fileURLToPath(new URL('../../../../shared/raft-conformance', import.meta.url));

export const HAS_CONFORMANCE_DATA = GIVEN !== undefined || existsSync(FOLDER);

function readLines(path: string): string[] {
  return readFileSync(join(FOLDER, path), 'utf8')
    .split('\n')
    .filter((line) => line.trim() !== '');
}

/** A case in quorum.json. */
export interface QuorumCase {
  readonly file: string;
  readonly cmd: 'committed' | 'vote';
  readonly cfg?: readonly string[];
  readonly cfgj?: readonly string[];
  readonly idx?: readonly string[];
  readonly votes?: readonly string[];
  readonly expect: string;
}

/** A file in confchange.json. */
export interface ConfChangeFile {
  readonly file: string;
  readonly steps: readonly { readonly cmd: string; readonly input: string; readonly expect: readonly string[] }[];
}

export function readQuorumCases(): QuorumCase[] {
  return JSON.parse(readFileSync(join(FOLDER, 'quorum.json'), 'utf8')) as QuorumCase[];
}

export function readConfChangeFiles(): ConfChangeFile[] {
  return JSON.parse(readFileSync(join(FOLDER, 'confchange.json'), 'utf8')) as ConfChangeFile[];
}

/** The scripts, with the expected state of the environment after every stanza. */
export function readScripts(): Program[] {
  const files = readdirSync(join(FOLDER, 'interaction')).filter((name) => name.endsWith('.jsonl'));
  return files.sort().map((name) => ({
    id: name.replace('.jsonl', ''),
    steps: readLines(join('interaction', name)).map((line) => JSON.parse(line) as ProgramStep),
  }));
}

/** Names of the scripts in their original text form. */
export function scriptNames(): string[] {
  const names = readdirSync(join(FOLDER, 'scripts')).filter((name) => name.endsWith('.txt'));
  return names.map((name) => name.replace('.txt', '')).sort();
}

/** Command lines of a script in its text form, one per stanza. */
export function scriptCommands(name: string): string[] {
  const commands: string[] = [];
  let isExpected = false;
  let isInput = false;
  for (const line of readFileSync(join(FOLDER, 'scripts', `${name}.txt`), 'utf8').split('\n')) {
    if (line === '----') isExpected = true;
    else if (line === '') isExpected = isInput = false;
    else if (!isExpected && !isInput && !line.startsWith('#')) {
      commands.push(line);
      isInput = true;
    }
  }
  return commands;
}

export function readPrograms(): Program[] {
  return readLines('programs.jsonl').map((line) => JSON.parse(line) as Program);
}

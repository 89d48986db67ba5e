/**
 * Runs a case within its deadline, and releases its resources however it ends.
 */
import { readdir } from 'node:fs/promises';
import { SHORT_SECONDS } from './abuse-case.ts';
import type { AbuseCase, Verdict } from './abuse-case.ts';

const CASES = new URL('cases/', import.meta.url);
const LONG_SECONDS = 120;

/**
 * Loads every case in `cases/`, sorted by name. Throws when a file and its case have different
 * names.
 */
export async function loadCases(): Promise<AbuseCase[]> {
  const files = (await readdir(CASES)).filter((file) => file.endsWith('.ts')).sort();
  return Promise.all(
    files.map(async (file) => {
      const { default: found } = (await import(new URL(file, CASES).href)) as { default?: AbuseCase };
      if (`${found?.name ?? ''}.ts` !== file)
        throw new Error(`test/stress/abuse/cases/${file} must export a case of its name`);
      return found as AbuseCase;
    }),
  );
}

/** Runs one case. Never rejects: an error is a verdict. */
export async function runCase(abuse: AbuseCase, long: boolean): Promise<Verdict> {
  const releases: (() => unknown)[] = [];
  const seconds = long ? (abuse.longSeconds ?? LONG_SECONDS) : SHORT_SECONDS;
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Verdict>((resolve) => {
    timer = setTimeout(() => resolve({ held: false, measured: `did not end within ${seconds} s` }), seconds * 1_000);
  });
  const work = async (): Promise<Verdict> =>
    abuse.run({ long, patience: long ? 1 : 10, defer: (release) => void releases.push(release) }).catch(failed);
  const verdict = await Promise.race([work(), late]);
  clearTimeout(timer);
  const problems: Verdict[] = [];
  for (const release of releases.reverse()) {
    try {
      await release();
    } catch (error) {
      problems.push(failed(error));
    }
  }
  return verdict.held ? (problems[0] ?? verdict) : verdict;
}

function failed(error: unknown): Verdict {
  return { held: false, measured: error instanceof Error ? `${error.name}: ${error.message}` : String(error) };
}

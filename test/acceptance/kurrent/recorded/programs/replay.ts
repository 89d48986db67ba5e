/**
 * Runs the recorded programs on a server, and compares each answer with the recorded one. The
 * server may be any KurrentDB, so nothing here may depend on our native API or on our clock.
 */
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { isDeepStrictEqual } from 'node:util';
import { defined } from '../../../../../src/lib/assert.ts';
import { ConcurrencyLimit } from '../../../../../src/lib/flow/concurrency-limit.ts';
import type { Endpoint } from '../../../../support/kurrent/endpoint.ts';
import { JsonClient } from '../../../../support/kurrent/json-client.ts';
import { pause } from '../../../../support/within.ts';
import { readLines } from '../data-files.ts';
import { groupSteps } from './group-steps.ts';
import { failure } from './notation.ts';
import { ProgramRun } from './program-run.ts';
import type { Operations } from './program-run.ts';
import { projectionSteps } from './projection-steps.ts';
import { readSteps, writeSteps } from './stream-steps.ts';

interface Program {
  readonly name: string;
  readonly steps: readonly Readonly<Record<string, unknown>>[];
  readonly answers: readonly unknown[];
}

interface KnownDifference {
  readonly name: string;
  /** Our answers, by the index of their step. `*` stands for any answer. */
  readonly answers: Readonly<Record<number, unknown>>;
}

export interface Outcome {
  /** The number of programs that got only recorded answers. */
  same: number;
  /** The number of programs that had only known differences. */
  known: number;
  /** For each other program, a text with the steps that differ. */
  readonly differences: string[];
}

/** How many programs of each file run at once. Scripts come first, as some read the whole store. */
const FILES = { scripts: 8, scenarios: 16, generated: 8 };
/** These observe work in the background, so they are repeated until they get the right answer. */
const OBSERVERS = ['take', 'info', 'state', 'result', 'status'];
/** A program that has run for this long repeats no more steps. */
const PROGRAM_MILLIS = 60_000;
const POLL_MILLIS = 100;
/** After a right answer, whatever must not happen gets this time to happen. */
const QUIET_MILLIS = 300;
/** The protocol does not confirm that a consumer has left, so the recording waited this long. */
const LEAVE_MILLIS = 700;

/** Runs the programs whose names match `only`. With `strict`, known differences count too. */
export async function replay(endpoint: Endpoint, { only = '', strict = false } = {}): Promise<Outcome> {
  using client = new JsonClient(endpoint);
  const known = strict ? [] : readLines<KnownDifference>('known-differences');
  const outcome: Outcome = { same: 0, known: 0, differences: [] };

  async function compare({ name, steps, answers }: Program): Promise<void> {
    const ours = known.find((difference) => difference.name === name)?.answers ?? {};
    const accepts = (index: number, answer: unknown): boolean =>
      ours[index] === '*' || [answers[index], ours[index]].some((right) => isDeepStrictEqual(answer, right));
    // Where ours differs, the recorded answer may be only a state on the way to ours.
    const isFinal = (index: number, answer: unknown): boolean =>
      ours[index] === '*' || isDeepStrictEqual(answer, ours[index] ?? answers[index]);
    const got = await perform(new ProgramRun(client), steps, isFinal).catch((cause: unknown) => {
      throw new Error(`the program ${name} did not finish`, { cause });
    });
    const describe = (index: number): string => {
      const [step, recorded, answer] = [steps, answers, got].map((list) => JSON.stringify(list[index]));
      return `${name}, step ${index}: ${step}\n  recorded ${recorded}\n  got      ${answer}`;
    };
    const wrong = [...got.keys()].filter((index) => !accepts(index, got[index]));
    if (wrong.length > 0) outcome.differences.push(wrong.map(describe).join('\n'));
    else outcome[isDeepStrictEqual(got, answers) ? 'same' : 'known'] += 1;
  }

  for (const [file, atOnce] of Object.entries(FILES)) {
    const limit = new ConcurrencyLimit(atOnce);
    const programs = readLines<Program>(file).filter(({ name }) => new RegExp(only).test(name));
    await Promise.all(programs.map((program) => limit.run(() => compare(program))));
  }
  return outcome;
}

async function perform(
  run: ProgramRun,
  steps: Program['steps'],
  isFinal: (index: number, answer: unknown) => boolean,
): Promise<unknown[]> {
  await using _ = run.cleanUp;
  const { notation } = run;
  const operations = operationsOf(run);
  const deadline = performance.now() + PROGRAM_MILLIS;
  const answers: unknown[] = [];
  let wasObserver = false;
  for (const [index, step] of notation.expand(steps).entries()) {
    notation.step = index;
    const [name = ''] = Object.keys(step);
    const operation = defined(operations[name], `the operation ${name}`);
    const ask = async (): Promise<unknown> => {
      const answer = await Promise.resolve(operation(step[name] as never, step as never)).catch(failure);
      return notation.abbreviate(answer ?? 'ok');
    };
    const isObserver = step['eventually'] === true || OBSERVERS.includes(name);
    if (isObserver) {
      while (!isFinal(index, await ask()) && performance.now() < deadline) await pause(POLL_MILLIS);
      if (!wasObserver) await pause(QUIET_MILLIS);
    }
    wasObserver = isObserver;
    const answer = await ask();
    answers.push(answer);
    // A step that is repeated must change nothing, so only its final answer leaves the inbox.
    if (name === 'take') run.listener(step[name] as string).inbox.splice(0, (answer as unknown[]).length);
  }
  return answers;
}

function operationsOf(run: ProgramRun): Operations {
  return {
    ...writeSteps(run),
    ...readSteps(run),
    ...groupSteps(run),
    ...projectionSteps(run),
    sleep: (millis: number) => pause(millis),
    take(name: string, { sorted }: { sorted?: boolean }) {
      const { inbox } = run.listener(name);
      return sorted ? inbox.toSorted() : inbox;
    },
    leave(name: string) {
      run.listener(name).call.cancel();
      return pause(LEAVE_MILLIS);
    },
    async http(path: string) {
      const { address, tls } = run.client.endpoint;
      const options = { ...tls, agent: false, signal: AbortSignal.timeout(PROGRAM_MILLIS) };
      const request = tls
        ? https.get(`https://${address}${path}`, options)
        : http.get(`http://${address}${path}`, options);
      const [response] = (await once(request, 'response')) as [http.IncomingMessage];
      return response.resume().statusCode;
    },
  };
}

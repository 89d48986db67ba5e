// Each command is loaded by its name alone, so that it does not wait for the code of the others.
import { expect, it } from 'vitest';
import { createProgram } from '../../../src/cli/program.ts';
import { systemClock } from '../../../src/lib/clock.ts';

async function commandsFor(name?: string): Promise<string[]> {
  const { stdin, stdout, stderr } = process;
  const interrupted = new AbortController().signal;
  const program = await createProgram(
    { stdin, stdout, stderr, environment: {}, clock: systemClock, interrupted },
    name,
  );
  return program.commands.map((command) => command.name());
}

it('loads only the command that is named', async () => {
  const all = await commandsFor();
  expect(all).toContain('read');
  for (const name of all) expect(await commandsFor(name)).toEqual([name]);
});

it.each(['help', '--help', 'raed', 'constructor'])('loads all commands for %s', async (word) => {
  expect(await commandsFor(word)).toEqual(await commandsFor());
});

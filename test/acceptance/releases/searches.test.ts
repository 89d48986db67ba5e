// An export that 0.5.0 began can be continued, although != has another meaning now.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it.each(['json', 'parquet'])('warns whenever it continues a %s export with != that 0.5.0 began', async (format) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const service = await serviceOfTest();
  await service.client().append('s', [{ type: 't', data: { a: 'x!=y' } }]);
  const flags = ['--resume', '--format', format, '--address', service.address];
  const runOld = (words: string[]) =>
    promisify(execFile)(process.execPath, [checkOutRelease('5e7bbda1').main, ...words]);
  for (const [name, begin, condition, warns] of [
    ['old', runOld, 'a!=null', true],
    ['equal', runOld, 'a="x!=y"', false],
    ['new', runInProcess, 'a!=null', false],
  ] as const) {
    const command = ['export', `${path}/${name}`, '--where', condition, ...flags];
    await begin(command);
    for (const { code, stderr } of [await runInProcess(command), await runInProcess(command)]) {
      expect([code, stderr.includes('!= did not match objects')], name).toEqual([0, warns]);
    }
  }
});

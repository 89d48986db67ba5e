// What a user sees when the working data of a command does not fit into the temporary directory.
import { expect, it } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { describeFailure } from '../../../src/runtime/exit/failure.ts';
import { scratchDatabase } from '../../../src/lib/scratch.ts';

function failureOf(sql: string): ReturnType<typeof describeFailure> | null {
  // Beyond this limit, SQLite fails with the same error as on a full disk.
  using database = scratchDatabase('CREATE TABLE notes (note BLOB); PRAGMA max_page_count = 10');
  try {
    database.exec(sql);
    return null;
  } catch (error) {
    return describeFailure(error);
  }
}

it('names the temporary directory if it is full', () => {
  expect(failureOf('INSERT INTO notes VALUES (zeroblob(1000))')).toBeNull();
  expect(failureOf('INSERT INTO notes VALUES (zeroblob(1000000))')).toEqual({
    lines: [expect.stringMatching(/temporary directory.*disk is full.*SQLITE_TMPDIR/)],
    exitCode: EXIT.disk,
  });
});

it('takes other errors of SQLite for bugs', () => {
  expect(failureOf('SELECT * FROM missing')?.exitCode).toBe(EXIT.internal);
});

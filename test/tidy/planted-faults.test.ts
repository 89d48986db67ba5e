// Each planted fault of test/stress/mutations still finds the code that it changes.
import { describe, expect, it } from 'vitest';
import { findPlace, readSources } from '../stress/mutations/place.ts';
import { FAULTS } from '../stress/mutations/table.ts';

describe('planted faults', () => {
  const places = readSources();

  it.each(FAULTS)('$name finds its code in src, and changes it', ({ find, replace }) => {
    const { path, text } = findPlace(find, places);
    expect(path).toMatch(/^src\//);
    // A private name that the class has lost would be a syntax error.
    expect((replace.match(/(?<=\.)#\w+/g) ?? []).filter((name) => !text.includes(name))).toEqual([]);
    expect(replace).not.toBe(find);
  });
});

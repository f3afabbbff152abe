// The fast tests that mutate.mjs runs for each mutant. Stryker loads this file in its copy of the repository.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, { readonly '@synod/source'?: string }>>;
}

const packages = fileURLToPath(new URL('../packages', import.meta.url));
const testDirectories = new Set(process.env.SYNOD_MUTATION_TESTS?.split(','));

/** Maps a package's entry points to the copied sources. The links in node_modules lead to the unchanged originals. */
function aliasesOf(directory: string): { find: RegExp; replacement: string }[] {
  const file = join(packages, directory, 'package.json');
  if (!existsSync(file)) return [];
  const { name, exports }: Manifest = JSON.parse(readFileSync(file, 'utf8'));
  return Object.entries(exports).flatMap(([entry, { '@synod/source': source }]) => {
    if (source === undefined) return [];
    return { find: new RegExp(`^${name}${entry.slice(1)}$`), replacement: join(packages, directory, source) };
  });
}

/** A run ends at its first failure, and vitest would start with the slowest file. */
class FastFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification) => {
      if (moduleId.endsWith('/scenarios.test.ts')) return 0;
      return /(conformance|\.prop)\.test\.ts$/.test(moduleId) ? 2 : 1;
    };
    return [...files].sort((left, right) => rank(left) - rank(right));
  }
}

export default defineConfig({
  resolve: { alias: readdirSync(packages).flatMap(aliasesOf) },
  test: {
    include: [...testDirectories].map((directory) => `${directory}/**/*.test.ts`),
    exclude: [
      '**/node_modules/**',
      // Slow tests, and one that only compares documents.
      '**/test/simulation/**',
      '**/{*.e2e,*.slow,*.essential,*.long,fingerprint.prop,features-page}.test.ts',
    ],
    isolate: false,
    restoreMocks: true,
    testTimeout: 120_000,
    sequence: { sequencer: FastFilesFirst },
  },
});

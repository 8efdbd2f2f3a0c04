/** Builds the console for browsers: one script, one style sheet, and the page that loads them. */
import { readFileSync } from 'node:fs';
import type { Plugin, RolldownOptions } from 'rolldown';

/** Each file of `dist/console/` other than the script, and the files that it is joined from. */
const ASSETS: Readonly<Record<string, readonly string[]>> = {
  'index.html': ['src/console/index.html'],
  'icon.svg': ['src/console/icon.svg'],
  'console.css': [
    'node_modules/uplot/dist/uPlot.min.css',
    ...['base', 'frame', 'parts', 'views', 'records'].map((name) => `src/console/styles/${name}.css`),
  ],
};
const PACKAGES = ['preact', 'uplot'];

/** What the build reads besides the modules of the script. */
export const consoleSources = [
  'packaging/console_build.ts',
  'src/console/tsconfig.json',
  ...Object.values(ASSETS).flat(),
];

const assets: Plugin = {
  name: 'assets of the console',
  generateBundle() {
    const read = (path: string): string => readFileSync(path, 'utf8');
    const emit = (name: string, parts: readonly string[]): string =>
      this.emitFile({ type: 'asset', fileName: `console/${name}`, source: parts.join('\n') });
    for (const [name, paths] of Object.entries(ASSETS)) emit(name, paths.map(read));
    emit(
      'licences.txt',
      PACKAGES.map((name) => `${name}\n\n${read(`node_modules/${name}/LICENSE`)}`),
    );
  },
};

/** uPlot throws while it loads if `navigator.language` is no language tag, such as `C` in WebKit on Linux. */
const defaultLocale: Plugin = {
  name: 'default locale',
  transform: (code, id) => (id.endsWith('uPlot.esm.js') ? code.replace('nav.language', 'undefined') : null),
};

export function consoleBuild(record: Plugin): RolldownOptions {
  return {
    input: 'src/console/main.tsx',
    platform: 'browser',
    tsconfig: 'src/console/tsconfig.json',
    transform: { target: 'es2023' },
    plugins: [assets, defaultLocale, record],
    output: { dir: 'dist', entryFileNames: 'console/console.js', minify: true, comments: false },
  };
}

// The root's lint rules for this package. The root's eslint runs them with this package's types.
import root from '../../eslint.config.js';

const isIgnoreList = (entry) => entry.ignores !== undefined && Object.keys(entry).length === 1;

/** Rules that need types use this package's compiler settings. */
const withOwnTypes = (entry) =>
  entry.languageOptions?.parserOptions?.project === undefined
    ? entry
    : {
        ...entry,
        languageOptions: {
          ...entry.languageOptions,
          parserOptions: { project: './tsconfig.json', tsconfigRootDir: import.meta.dirname },
        },
      };

export default [
  { ignores: ['node_modules/', 'cdk.out/'] },
  ...root.filter((entry) => !isIgnoreList(entry)).map(withOwnTypes),
];

/** The commands that messages recommend. A clone has npm scripts, and the installed package has programs. */

/** Whether this code runs from the package. `tools/package/bundle.js` replaces the variable. */
export const IS_PACKAGED = process.env['RELEVO_PACKAGED'] === 'true';

export const COMMAND_NAMES = IS_PACKAGED
  ? {
      start: 'relevo start',
      startWithFlags: 'relevo start',
      node: 'relevo-node',
      proxy: 'relevo-proxy',
      client: 'relevo',
    }
  : {
      start: 'npm start',
      startWithFlags: 'npm start --',
      node: 'npm run follower',
      proxy: 'npm run proxy',
      client: 'npm run client --',
    };

import { needs } from '#testing/jest/needs.js';
import { Cluster } from './cluster.js';

// /proc answers the sync of a directory with EINVAL.
needs('Linux', process.platform === 'linux')('a folder that cannot be synced', () => {
  test('is refused, with the option that chooses another', async () => {
    await expect(Cluster.create({ dataDirectory: '/proc/data' })).rejects.toMatchObject({
      isUsage: true,
      message: expect.stringMatching(/cannot sync .*npm start -- --data DIRECTORY$/) as string,
    });
  });
});

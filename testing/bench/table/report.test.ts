import { formatRows, type Measured } from './report.js';

const rounds = (rates: number[], failed = 0) => rates.map((rate) => ({ rate, cpuUs: 50, failed }));

test('the table has multiples of etcd, their mean and median over the served rows, and the failures', () => {
  const rows: Measured[] = [
    [
      'put',
      new Map([
        ['.', rounds([800, 1_600])],
        ['etcd', rounds([100, 200], 1)],
        ['grpc-proxy', rounds([50, 100])],
      ]),
    ],
    [
      'get',
      new Map([
        ['.', rounds([50, 50])],
        ['etcd', rounds([100, 100])],
      ]),
    ],
  ];

  expect(formatRows(['.', 'etcd', 'grpc-proxy'], rows).replaceAll(/ +/g, ' ').split('\n')).toEqual([
    '| | etcd, per second | ., multiple | grpc-proxy, multiple | ., processor µs | etcd, processor µs | grpc-proxy, processor µs | failed |',
    '| --- | --: | --: | --: | --: | --: | --: | --: |',
    '| put | 150 | 8.00 | 0.50 | 50.0 | 50.0 | 50.0 | etcd: 2 |',
    '| get | 100 | 0.50 | | 50.0 | 50.0 | | |',
    '| **geometric mean** | | 2.00 | 0.50 | | | | |',
    '| **median** | | 4.25 | 0.50 | | | | |',
  ]);
});

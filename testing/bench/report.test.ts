import { formatReport } from './report.js';

test('the report compares with the first system and with etcd, and omits what was not measured', () => {
  const samples = [
    [100, 200, 400].map((rate) => ({ rate, proxyCpuUs: 30, failed: 0 })),
    [80, 180, 400].map((rate) => ({ rate, proxyCpuUs: 40, failed: 0 })),
    [50, 100, 200].map((rate) => ({ rate, failed: 1 })),
  ];

  expect(formatReport(['old', 'new', 'etcd'], samples).replaceAll(/ +/g, ' ').split('\n')).toEqual([
    '| | old | new | etcd |',
    '| --- | --- | --- | --- |',
    '| requests per second | 200 | 180 | 100 |',
    '| multiple of old | | 0.90 (0.85 to 0.95) | 0.50 (0.50 to 0.50) |',
    '| multiple of etcd | 2.00 (2.00 to 2.00) | 1.80 (1.70 to 1.90) | |',
    '| proxy | 30.0 | 40.0 | |',
    '| failed requests | 0 | 0 | 3 |',
  ]);
});

test('the report also compares with etcd behind its own proxy', () => {
  const samples = [300, 200, 100].map((rate) => [{ rate, failed: 0 }]);

  expect(formatReport(['.', 'etcd', 'grpc-proxy'], samples).replaceAll(/ +/g, ' ')).toContain(
    '| multiple of grpc-proxy | 3.00 (3.00 to 3.00) | 2.00 (2.00 to 2.00) | |',
  );
});

test('the report shows the cold rate without a ratio, because it is not measured in turns', () => {
  const samples = [60, 90].map((coldRate) => [{ coldRate, failed: 0 }]);

  expect(formatReport(['.', 'etcd'], samples).replaceAll(/ +/g, ' ').split('\n')).toEqual([
    '| | . | etcd |',
    '| --- | --- | --- |',
    '| the same, at the start of the warm-up | 60.0 | 90.0 |',
    '| failed requests | 0 | 0 |',
  ]);
});

test('the report shows the worst wait and each round, because a median hides a rare pause', () => {
  const samples = [
    [120, 4_000, 110].map((killWaitMs) => ({ killWaitMs, failed: 0 })),
    [{ failed: 0 }],
  ];

  expect(formatReport(['.', 'etcd'], samples).replaceAll(/ +/g, ' ').split('\n')).toEqual([
    '| | . | etcd |',
    '| --- | --- | --- |',
    '| longest wait after SIGKILL, ms | 120 | |',
    '| worst | 4,000 | |',
    '| each round | 120 4000 110 | |',
    '| failed requests | 0 | 0 |',
  ]);
});

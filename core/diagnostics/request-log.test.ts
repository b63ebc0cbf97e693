import { RequestLog } from './request-log.js';

test('the first few of a second are reported one by one, the others are counted', () => {
  const reports: unknown[] = [];
  const log = new RequestLog<number>((report) => reports.push(report));
  log.nextWindow(0);
  for (let request = 1; request <= 3_000; request += 1) log.add(request);
  expect(reports).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
  log.nextWindow(log.windowEnd);
  expect(reports[20]).toEqual({ type: 'more-requests', requests: 2_980 });
  log.add(4_000);
  log.nextWindow(log.windowEnd);
  expect(reports.slice(21)).toEqual([4_000]);
});

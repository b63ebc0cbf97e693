import process from 'node:process';
import { ProxyAgent } from './proxy-agent.js';

const before = { ...process.env };

afterEach(() => {
  for (const name of ['https_proxy', 'no_proxy']) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, before);
});

test.each([
  ['s3.example.com.', 'other.com', 'TunnelAgent'],
  ['s3.example.com.', 'example.com', 'Agent'],
  ['s3.example.com.', 'example.com.', 'Agent'],
  ['s3.example.com', 'example.com.', 'Agent'],
])('a final dot changes nothing: %s with no_proxy=%s gets the %s', (host, exempt, expected) => {
  Object.assign(process.env, { https_proxy: 'http://127.0.0.1:3128', no_proxy: exempt });
  const request = { host } as never;
  const agent = new ProxyAgent({}).connect(request, { secureEndpoint: true, port: 443 });
  expect(agent.constructor.name).toBe(expected);
});

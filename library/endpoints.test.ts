import { parseEndpoints } from './endpoints.js';
import { Relevo } from './index.js';

test('an address is host, host:port or a port of this machine, one or several', () => {
  expect(parseEndpoints('6788')).toEqual({ addresses: ['127.0.0.1:6788'], scheme: null });
  expect(parseEndpoints('a.example:1, 2379').addresses).toEqual(['a.example:1', '127.0.0.1:2379']);
  expect(parseEndpoints('a.example.,::1').addresses).toEqual(['a.example.:2379', '[::1]:2379']);
  expect(parseEndpoints(['[::1]:2379']).addresses).toEqual(['[::1]:2379']);
});

test('a URL says whether to use TLS, and may leave out the port', () => {
  expect(parseEndpoints('http://127.0.0.1:7/')).toEqual({
    addresses: ['127.0.0.1:7'],
    scheme: 'http',
  });
  expect(parseEndpoints('https://a.example,https://[::1]')).toEqual({
    addresses: ['a.example:2379', '[::1]:2379'],
    scheme: 'https',
  });
});

test('a wrong address is named', () => {
  const urls = ['ftp://a:1', 'http://a:1/v3', 'http://'];
  for (const wrong of ['', 'a b', 'host:', 'host:0', 'host:65536', 'a:1,', ...urls]) {
    expect(() => parseEndpoints(wrong)).toThrow(/invalid endpoint/);
  }
  expect(() => parseEndpoints('https://ada:secret@a:1')).toThrow("'https://...@a:1'");
  expect(() => parseEndpoints([])).toThrow(/at least one/);
  expect(() => parseEndpoints(2379)).toThrow(/as text/);
});

test('a URL never turns TLS off', async () => {
  expect(() => parseEndpoints('https://a,http://b')).toThrow(/mix/);
  await expect(Relevo.connect('http://127.0.0.1', { tls: {} })).rejects.toThrow(/write https/);
  await expect(Relevo.connect('http://a.example')).rejects.toMatchObject({ code: 'plaintext' });
});

"""A client for Relevo's plain HTTP, on the standard library. Copy this file into your program.

    relevo = Relevo(['172.31.0.11:2379', '172.31.0.12:2379'], tls_dir='tls', user='shop:PASSWORD')
    status, tag, body = relevo.call('POST', '/v1/kv/hits?add=1')

Threads may share one client, also after a fork. A call moves to the next proxy if one fails, and each write is applied
once, by its request id. That needs Relevo's own nodes. docs/http.md has the routes and some recipes.
"""
import http.client
import json
import os
import re
import ssl
import threading
import time
from collections import deque
from typing import NamedTuple

# The cluster ends a session after a minute without a write.
IDLE_SECONDS_MAX = 30
SECONDS_OF_UNIT = {'ms': 0.001, 's': 1, 'm': 60, 'h': 3600, 'd': 86400}
RETRIED = (429, 502, 503, 504, 520)


class Error(Exception):
    """The call has failed. Unless this is an `Unknown`, it has written nothing."""


class Unknown(Error):
    """The write may have happened, or may still happen. Read before you write again."""


class Answer(NamedTuple):
    status: int
    # The ETag without its quotes. For a key, that is its revision.
    tag: str
    body: bytes


class _Channel:
    """Serves one call at a time. A shared session could forget the answer of a slow thread."""

    def __init__(self):
        self.connections = {}
        self.session, self.sequence, self.written_at = None, 0, 0.0
        self.deadline = 0.0
        # Whether an attempt of the current write may have reached the cluster.
        self.is_in_doubt = False


class _Process:
    """A child process must not use the sockets, the sessions or the lock of its parent."""

    def __init__(self):
        self.pid, self.idle_channels, self.login_lock = os.getpid(), deque(), threading.Lock()


class Relevo:
    def __init__(self, proxies, tls_dir=None, user=None, timeout=2.0, patience=10.0):
        """`tls_dir` is a client's folder from `relevo certs`. `user` is NAME:PASSWORD; without it, the certificate logs in.
        A proxy may be silent for `timeout` seconds, and a call retries for `patience` seconds. A poll adds its wait to both."""
        self._proxies, self._tls_dir, self._user = list(proxies), tls_dir, user
        self._timeout, self._patience = timeout, patience
        self._current = 0
        # It is None before the first login, and empty while the cluster needs none.
        self._token = None
        self._process = _Process()

    @classmethod
    def from_env(cls):
        """Reads the variables of the command `relevo`: RELEVO_ENDPOINTS, TLS_DIR and RELEVO_USER."""
        get = os.environ.get
        proxies = (get('RELEVO_ENDPOINTS') or '127.0.0.1:2379').replace(',', ' ').split()
        return cls(proxies, get('RELEVO_TLS_DIR') or get('TLS_DIR'), get('RELEVO_USER'))

    def call(self, method, path, body=None, headers=None):
        """Returns an `Answer` whose status is below 400, or 404 or 412. Otherwise it raises `Error` or `Unknown`."""
        if self._process.pid != os.getpid():
            self._process = _Process()
        idle = self._process.idle_channels
        try:
            channel = idle.pop()
        except IndexError:
            channel = _Channel()
        wait = _wait_of(path)
        channel.deadline, channel.is_in_doubt = time.monotonic() + wait + self._patience, False
        body = body.encode() if isinstance(body, str) else body
        try:
            if method in ('GET', 'HEAD'):
                response, data = self._send_as_user(channel, method, path, body, headers or {}, wait)
            else:
                response, data = self._write(channel, method, path, body, headers or {})
            _require(response.status < 400 or response.status in (404, 412), response, data)
            return Answer(response.status, response.getheader('ETag', '').strip('W/"'), data)
        except Error as error:
            if channel.is_in_doubt:
                raise Unknown(f'the write may have happened: {error}') from error
            raise
        finally:
            idle.append(channel)

    def _write(self, channel, method, path, body, headers):
        if time.monotonic() - channel.written_at > IDLE_SECONDS_MAX:
            channel.session = None
        while True:
            if channel.session is None:
                response, data = self._send_as_user(channel, 'POST', '/v3/relevo/session/open', b'{}', {})
                _require(response.status == 200, response, data)
                channel.session, channel.sequence = json.loads(data)['session'], 0
                channel.written_at = time.monotonic()
            channel.sequence += 1
            with_id = {**headers, 'Relevo-Request-Id': f'{channel.session}:{channel.sequence}'}
            began_at = time.monotonic()
            response, data = self._send_as_user(channel, method, path, body, with_id)
            if response.status < 300:
                channel.written_at = began_at
            if response.getheader('Relevo-Code') != 'session-expired':
                return response, data
            channel.session = None
            # Only the old session knew whether an earlier attempt was applied.
            _require(not channel.is_in_doubt and time.monotonic() < channel.deadline, response, data)

    def _send_as_user(self, channel, method, path, body, headers, wait=0.0):
        token = self._token
        if self._user and token is None:
            token = self._log_in(channel, None)
        while True:
            login = {'Authorization': f'Bearer {token}'} if token else {}
            response, data = self._send(channel, method, path, body, {**headers, **login}, wait)
            # The token has ended, or logins were enabled and the certificate has the name of another user.
            needs_login = response.status == 401 or (response.status == 403 and not token)
            if not (self._user and needs_login) or time.monotonic() > channel.deadline:
                return response, data
            token = self._log_in(channel, token)
            if not token:
                return response, data

    def _log_in(self, channel, ended_token):
        # A login is slow on purpose, so all threads share one.
        lock = self._process.login_lock
        if not lock.acquire(timeout=max(0, channel.deadline - time.monotonic())):
            raise Error('the login takes too long')
        try:
            if self._token == ended_token:
                name, _, password = self._user.partition(':')
                body = json.dumps({'name': name, 'password': password}).encode()
                response, data = self._send(channel, 'POST', '/v3/auth/authenticate', body, {})
                is_off = response.getheader('Relevo-Code') == 'auth-disabled'
                _require(response.status == 200 or is_off, response, data)
                self._token = '' if is_off else json.loads(data)['token']
            return self._token
        finally:
            lock.release()

    def _send(self, channel, method, path, body, headers, wait=0.0):
        """Tries the proxies in turn, from the last good one on, until an answer is final."""
        is_write = 'Relevo-Request-Id' in headers
        while True:
            first = self._current
            for step in range(len(self._proxies)):
                index = (first + step) % len(self._proxies)
                proxy, is_sent, is_complete = self._proxies[index], False, False
                try:
                    connection = self._connect(channel, proxy)
                    connection.sock.settimeout(self._timeout + wait)
                    is_sent = True
                    connection.request(method, path, body, headers)
                    response = connection.getresponse()
                    data = response.read()
                    is_complete = True
                except http.client.InvalidURL:
                    raise
                except (OSError, http.client.HTTPException) as error:
                    failure = repr(error)
                    channel.is_in_doubt |= is_write and is_sent
                else:
                    channel.is_in_doubt |= is_write and not _has_done_nothing(response)
                    if response.status not in RETRIED:
                        self._current = index
                        return response, data
                    failure = _describe(response, data)
                finally:
                    # Also after another exception, such as the timeout of a web server: its answer may still come.
                    if not is_complete and proxy in channel.connections:
                        channel.connections.pop(proxy).close()
                if time.monotonic() > channel.deadline:
                    raise Error(f'no proxy serves; the last was {proxy}: {failure}')
            time.sleep(0.1)

    def _connect(self, channel, proxy):
        connection = channel.connections.get(proxy)
        if connection is not None and connection.sock is not None:
            return connection
        if self._tls_dir:
            # Each new connection reads the files, so that renewed certificates need no restart.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(f'{self._tls_dir}/client-ca.pem')
            if os.path.exists(f'{self._tls_dir}/client.pem'):
                context.load_cert_chain(f'{self._tls_dir}/client.pem', f'{self._tls_dir}/client.key')
            connection = http.client.HTTPSConnection(proxy, timeout=self._timeout, context=context)
        else:
            connection = http.client.HTTPConnection(proxy, timeout=self._timeout)
        channel.connections[proxy] = connection
        connection.connect()
        return connection


def _wait_of(path):
    match = re.search(r'[?&]wait=(\d+\.?\d*)(ms|s|m|h|d)', path)
    return float(match[1]) * SECONDS_OF_UNIT[match[2]] if match else 0.0


def _has_done_nothing(response):
    """Speaks only of this attempt. An error of a balancer has no code."""
    code = response.getheader('Relevo-Code')
    return code is not None and response.status != 520 and not code.startswith('answer-')


def _describe(response, data):
    return f'{response.status} {data.decode(errors="replace").strip()}'


def _require(is_good, response, data):
    if not is_good:
        raise Error(_describe(response, data))

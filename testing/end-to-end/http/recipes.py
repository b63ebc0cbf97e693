# Uses the recipes of docs/http.md, which recipes.long.test.ts puts before this file. It prints what it has seen.
import sys
from concurrent.futures import ThreadPoolExecutor

TEXTS = ['../../v1/kv/x?ttl=1ms#', 'a b\r\nHost: evil\r\n\r\n', '', '%', '\0\ud800é', 'x' * 100_000]
RUN = secrets.token_hex()


def at_once(count, function):
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(lambda _: function(), range(count)))


def use_rate_limit(text):
    return at_once(5, lambda: allows(RUN + text, 3)).count(True)


def use_token(text):
    token = issue([text])
    assert redeem(text) is None
    return at_once(3, lambda: redeem(token)).count([text])


def use_session(text):
    cookie = log_in([text])
    assert session_of(cookie) == [text] and session_of(text) is None
    log_out(cookie)
    assert session_of(cookie) is None
    return 1


def use_lock(text):
    tokens = []

    def work():
        lock = Lock(text)
        tokens.append(lock.token)
        assert lock.renew() and tokens[-1] == lock.token == max(tokens)
        lock.release()
        assert not lock.renew()

    at_once(2, work)
    return len(set(tokens))


def use_request_id(text):
    path = path_of('orders', RUN + text)
    sums = at_once(2, lambda: int(call('POST', path + '?add=1').body))
    assert sorted(sums) == [1, 2]
    return int(call('GET', path)[2])


def use_all(text):
    return [use(text) for use in (use_rate_limit, use_token, use_session, use_lock, use_request_id)]


# With `repeat`, rounds follow each other until the test ends the input.
with ThreadPoolExecutor(len(TEXTS) + 1) as pool:
    end = pool.submit(sys.stdin.read if sys.argv[1] == 'repeat' else str)
    while True:
        RUN = secrets.token_hex()
        print(json.dumps(sorted(set(map(tuple, pool.map(use_all, TEXTS))))), flush=True)
        if end.done():
            break

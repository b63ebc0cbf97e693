# Visits the shop through nginx, in four threads, until the file `stop` exists. Any failed request ends a thread with an
# error. With `count`, each visitor has a session, and checks its own counter after each visit.
import json, os, secrets, sys, time
from concurrent.futures import ThreadPoolExecutor
from urllib.request import urlopen

times = []


def ask(path, body):
    began = time.monotonic()
    with urlopen(f'http://127.0.0.1:8000{path}', body, timeout=30) as response:
        text = response.read().decode()
    times.append(time.monotonic() - began)
    return text


def visit(user):
    counts = sys.argv[1] == 'count'
    cookie = ask(f'/login?user={user}', b'') if counts else ''
    visits = 0
    while not os.path.exists('stop'):
        visits += 1
        answer = ask(f'/visit?cookie={cookie}', b'') if counts else ask('/', None)
        assert not counts or int(answer) == visits, f'visit {visits} was counted as {answer}'
        os.write(1, b'.')
        time.sleep(0.05)


with ThreadPoolExecutor() as pool:
    list(pool.map(visit, [secrets.token_hex(4) for _ in range(4)]))
print('\n' + json.dumps({'requests': len(times), 'slowestMs': round(1000 * max(times))}))

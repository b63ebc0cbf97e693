# A Flask program on the recipes of docs/http.md, which steps.ts puts before this file.
import os
from flask import Flask, abort, request

app = Flask(__name__)


@app.get('/health')
@app.get('/')
def database():
    return f"{os.environ['DB_HOST']}:{int(os.environ['DB_PORT'])}"


@app.post('/login')
def login():
    return log_in(request.args['user'])


@app.post('/visit')
def visit():
    user = session_of(request.args['cookie']) or abort(401)
    allows(user, limit=100_000) or abort(429)
    return call('POST', f'/v1/kv/rate/visits/{user}?add=1').body

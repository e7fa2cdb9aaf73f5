// These tests give selkie.mjs the answers that are hard to get from a real agent at the right
// moment. The tests with real agents are in test/recipes.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import test from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent, getValue, lead, setValue, TooLargeError, watchMap } from './selkie.mjs';

/** @import { TestContext } from 'node:test' */
/** @import { Lease } from './selkie.mjs' */

const GRANT = { token: 7, valid_seconds: 16 };
const LIMIT = { timeout: 60_000 };

/**
 * Starts a fake agent. The handler also gets the number of the request, counted from 1.
 *
 * @param {TestContext} t
 * @param {(response: http.ServerResponse, count: number) => void | Promise<void>} handle
 * @param {number} [silenceMs]
 * @returns {Promise<Agent>}
 */
async function fakeAgent(t, handle, silenceMs) {
  const directory = await mkdtemp(join(tmpdir(), 'selkie'));
  const socket = join(directory, 'socket');
  let count = 0;
  const server = http.createServer((_, response) => {
    count += 1;
    handle(response, count);
  });
  server.listen(socket);
  await once(server, 'listening');
  t.after(async () => {
    server.close();
    server.closeAllConnections();
    await rm(directory, { recursive: true, force: true });
  });
  return new Agent(socket, { silenceMs, onError: (error) => t.diagnostic(String(error)) });
}

for (const { reason, status, answer } of [
  { reason: 'another fencing token', status: 200, answer: { ...GRANT, token: 8 } },
  { reason: 'a failover', status: 200, answer: { ...GRANT, give_way: true, failure: 'web' } },
  { reason: 'another holder', status: 409, answer: {} },
  { reason: 'an eviction', status: 410, answer: {} },
]) {
  test(`the work and the renewals stop after ${reason}`, LIMIT, async (t) => {
    const shutdown = new AbortController();
    /** @type {(string | undefined)[]} */
    const methods = [];
    const agent = await fakeAgent(t, (response, count) => {
      methods.push(response.req.method);
      response.statusCode = count === 3 ? status : 200;
      response.end(JSON.stringify(count === 3 ? answer : GRANT));
      if (count === 4) {
        shutdown.abort();
      }
    });
    /** @param {Lease} lease */
    const work = (lease) => delay(30_000, undefined, { signal: lease.lost });
    await lead(agent, { name: 'job' }, work, shutdown.signal);
    assert.deepEqual(methods, ['POST', 'POST', 'POST', 'DELETE']);
  });
}

test('work that throws releases the lease, but only after the last renewal', LIMIT, async (t) => {
  const renewal = new EventTarget();
  /** @type {(string | undefined)[]} */
  const answered = [];
  const agent = await fakeAgent(t, async (response, count) => {
    if (count === 3) {
      renewal.dispatchEvent(new Event('arrived'));
      await delay(200);
    }
    answered.push(response.req.method);
    response.end(JSON.stringify(GRANT));
  });
  const work = async () => {
    await once(renewal, 'arrived');
    throw new RangeError();
  };
  await assert.rejects(lead(agent, { name: 'job' }, work, t.signal), RangeError);
  assert.deepEqual(answered, ['POST', 'POST', 'POST', 'DELETE']);
});

test('a map outlasts a stream that falls silent within a line, and a 503', LIMIT, async (t) => {
  /** @type {Parameters<typeof fakeAgent>[1]} */
  const handle = (response, count) => {
    if (count === 2) {
      response.statusCode = 503;
      response.end('{}');
    } else {
      response.write(`\n{"snapshot":true,"entries":[{"key":"${count}"}]}\n{"snap`);
    }
  };
  const agent = await fakeAgent(t, handle, 100);
  const copies = [];
  for await (const copy of watchMap(agent, 'settings', t.signal)) {
    copies.push([...copy.keys()]);
    if (copies.length === 2) {
      break;
    }
  }
  assert.deepEqual(copies, [['1'], ['3']]);
});

test('a name stays one segment, and an invalid request is not repeated', LIMIT, async (t) => {
  /** @type {(string | undefined)[]} */
  const paths = [];
  const agent = await fakeAgent(t, (response) => {
    paths.push(response.req.url);
    response.statusCode = 400;
    response.end('{}');
  });
  for (const name of ['..', 'a/b?c#']) {
    await assert.rejects(watchMap(agent, name, t.signal).next(), { status: 400 });
  }
  assert.deepEqual(paths, [
    '/api/v1/maps/%2E%2E?watch=batches',
    '/api/v1/maps/a%2Fb%3Fc%23?watch=batches',
  ]);
});

test('a line beyond the limit is not fetched again', LIMIT, async (t) => {
  const agent = await fakeAgent(t, (response) => {
    response.write(Buffer.alloc(257 * 1024 * 1024));
  });
  await assert.rejects(watchMap(agent, 'settings', t.signal).next(), TooLargeError);
});

test('work that the shutdown aborts ends without an error', LIMIT, async (t) => {
  const shutdown = new AbortController();
  const agent = await fakeAgent(t, (response) => {
    response.end(JSON.stringify(GRANT));
  });
  const work = async () => {
    shutdown.abort();
    await delay(30_000, undefined, { signal: shutdown.signal });
  };
  await assert.doesNotReject(lead(agent, { name: 'job' }, work, shutdown.signal));
});

test('a missing name and an address without a scheme are refused', LIMIT, async (t) => {
  const work = () => delay(0);
  // @ts-expect-error The options lack the name.
  await assert.rejects(lead(new Agent('socket'), {}, work, t.signal), TypeError);
  assert.throws(() => new Agent('127.0.0.1:7947'), TypeError);
  assert.throws(() => new Agent('7947'), TypeError);
  assert.throws(() => new Agent(''), TypeError);
  assert.throws(() => new Agent('unix://'), TypeError);
});

for (const { what, step, isValid } of [
  { what: 'ends when a suspend moves only the wall clock', step: 60_000, isValid: false },
  { what: 'outlasts a wall clock that is set back', step: -60_000, isValid: true },
]) {
  test(`a lease ${what}`, LIMIT, async (t) => {
    const shutdown = new AbortController();
    const agent = await fakeAgent(t, (response) => {
      response.end(JSON.stringify(GRANT));
    });
    /** @type {boolean[]} */
    const seen = [];
    /** @param {Lease} lease */
    const work = async (lease) => {
      const now = Date.now;
      seen.push(lease.isValid());
      t.mock.method(Date, 'now', () => now() + step);
      seen.push(lease.isValid());
      shutdown.abort();
    };
    await lead(agent, { name: 'job' }, work, shutdown.signal);
    assert.deepEqual(seen, [true, isValid]);
  });
}

test('a call with an aborted signal fails, and does not end the process', LIMIT, async (t) => {
  const agent = await fakeAgent(t, (response) => {
    response.end('{}');
  });
  const call = agent.call('GET', 'self', undefined, { signal: AbortSignal.abort() });
  await assert.rejects(call, { name: 'AbortError' });
});

test('a watch follows the server-sent events of the members', LIMIT, async (t) => {
  const agent = await fakeAgent(t, (response) => {
    response.setHeader('Content-Type', 'text/event-stream');
    response.write(': still here\n\nid: a-1\nevent: snapshot\ndata: {"kind":"snapshot"}\n\n');
  });
  const events = agent.watch('events', t.signal);
  assert.deepEqual((await events.next()).value, { kind: 'snapshot' });
  await events.return(undefined);
});

test('the failures of one route hide none of another', () => {
  /** @type {string[]} */
  const routes = [];
  const agent = new Agent('socket', { onError: (_, route) => routes.push(route) });
  for (const route of ['register', 'register', 'maps/settings']) {
    agent.tolerate(new Error('failed'), route);
  }
  assert.deepEqual(routes, ['register', 'maps/settings']);
});

test('the token reaches no proxy that the environment names', LIMIT, async (t) => {
  /** @type {string[]} */
  const receivers = [];
  /** @param {string} name */
  const listen = async (name) => {
    const server = http.createServer((_, response) => {
      receivers.push(name);
      response.end('{}');
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    t.after(() => server.close().closeAllConnections());
    const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
    return `http://127.0.0.1:${port}`;
  };
  const directory = await mkdtemp(join(tmpdir(), 'selkie'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const tokenFile = join(directory, 'token');
  await writeFile(tokenFile, 'secret\n');

  // NODE_USE_ENV_PROXY=1 has the same effect when the process starts.
  const restore = http.setGlobalProxyFromEnv({ HTTP_PROXY: await listen('proxy') });
  t.after(restore);
  await new Agent(await listen('agent'), { tokenFile }).call('GET', 'members');
  assert.deepEqual(receivers, ['agent']);
});

test('a value is read only from bytes, and only the agent denies it', LIMIT, async (t) => {
  /** @type {[number, string, string | Buffer][]} */
  const answers = [
    [200, 'application/octet-stream', Buffer.of(0xff)],
    [200, 'application/json', '{"key":"k","value":"/w=="}'],
    [404, 'application/json', '{"error":"there is no key k"}'],
    [404, 'text/plain', '404 page not found'],
    [503, 'application/json', '{"error":"the maps are not known yet"}'],
  ];
  const agent = await fakeAgent(t, (response, count) => {
    const [status, type, body] = answers[count - 1] ?? [500, 'text/plain', ''];
    response.writeHead(status, { 'content-type': type }).end(body);
  });
  assert.deepEqual(await getValue(agent, 'm', 'k'), Buffer.of(0xff));
  await assert.rejects(getValue(agent, 'm', 'k'), /application\/json/);
  assert.equal(await getValue(agent, 'm', 'k'), undefined);
  await assert.rejects(getValue(agent, 'm', 'k'), { status: 404 });
  await assert.rejects(getValue(agent, 'm', 'k'), { status: 503 });
});

test('a value is written in JSON if a proxy does not allow PUT', LIMIT, async (t) => {
  /** @type {string[]} */
  const requests = [];
  const agent = await fakeAgent(t, async (response, count) => {
    const body = await buffer(response.req);
    requests.push(`${response.req.method} ${response.req.url} ${body}`);
    response.writeHead(count === 1 ? 405 : 200).end('{}');
  });
  await setValue(agent, 'm', 'a&b', 'é', { sync: true });
  assert.deepEqual(requests, [
    'PUT /api/v1/maps/m?key=a%26b&sync=true é',
    'POST /api/v1/maps/m {"key":"a&b","value":"w6k=","sync":true}',
  ]);
});

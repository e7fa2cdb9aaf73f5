// This program serves a port as an instance of "web", takes its share of twelve shards, mirrors the
// map "settings", and runs a job on one machine at a time. It prints each event as a line of JSON.
//
//   SELKIE_ADMIN=/run/selkie/7946.sock node main.mjs 8080
//
// A URL in SELKIE_ADMIN needs SELKIE_ADMIN_TOKEN_FILE, and a private CA needs SELKIE_ADMIN_TLS_CA.

import { once } from 'node:events';
import http from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent, keepRegistered, lead, watchEndpoints, watchMap, workerFor } from './selkie.mjs';

/** @import { Endpoint, Lease } from './selkie.mjs' */

const SHARDS = Array.from({ length: 12 }, (_, index) => `shard-${index}`);

const port = process.argv[2] ?? '';
if (!process.env.SELKIE_ADMIN || !/^\d+$/.test(port)) {
  console.error('usage: SELKIE_ADMIN=SOCKET_OR_URL node main.mjs PORT');
  process.exit(2);
}
const agent = new Agent(process.env.SELKIE_ADMIN, {
  tokenFile: process.env.SELKIE_ADMIN_TOKEN_FILE,
  caFile: process.env.SELKIE_ADMIN_TLS_CA,
});

const shutdown = new AbortController();
process.once('SIGINT', () => shutdown.abort());
process.once('SIGTERM', () => shutdown.abort());

/** @type {{ownAddr?: string, endpoints?: Endpoint[]}} */
const known = {};

/**
 * @param {string} event
 * @param {object} details
 */
function print(event, details) {
  console.log(JSON.stringify({ time: new Date(), event, ...details }));
}

async function serve() {
  const server = http.createServer((_, response) => response.end('hello\n'));
  server.listen(Number(port));
  await once(server, 'listening');
  await keepRegistered(agent, { service: 'web', addr: port, onAddress }, shutdown.signal);
  await delay(3000); // Callers need this time to learn that the instance is gone.
  server.close();
}

/** @param {string} addr */
function onAddress(addr) {
  known.ownAddr = addr;
  divideShards();
}

async function followEndpoints() {
  for await (const endpoints of watchEndpoints(agent, 'web', shutdown.signal)) {
    print('endpoints', { endpoints: endpoints.map((endpoint) => endpoint.addr) });
    known.endpoints = endpoints;
    divideShards();
  }
}

function divideShards() {
  const { ownAddr, endpoints } = known;
  if (ownAddr && endpoints) {
    const shards = SHARDS.filter((shard) => workerFor(shard, endpoints)?.addr === ownAddr);
    print('shards', { shards });
  }
}

async function mirrorSettings() {
  for await (const settings of watchMap(agent, 'settings', shutdown.signal)) {
    const entries = Array.from(settings, ([key, value]) => [key, value.toString()]);
    print('settings', { settings: Object.fromEntries(entries) });
  }
}

/**
 * Stands for a job that needs five seconds to complete what it has begun.
 *
 * @param {Lease} lease
 */
async function runJob(lease) {
  let finalSteps = 20;
  while (lease.isValid() && finalSteps > 0) {
    print('working', { token: lease.token });
    await delay(250);
    if (lease.finish.aborted) {
      finalSteps -= 1;
    }
  }
  print(lease.isValid() ? 'finished' : 'lost', { token: lease.token });
}

await Promise.all([
  serve(),
  followEndpoints(),
  mirrorSettings(),
  lead(agent, { name: 'job', services: { primary: port } }, runJob, shutdown.signal),
]);

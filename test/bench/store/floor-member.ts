/** One process of the floor (floor.ts). Arguments: its log file, and the leader's port unless it is the leader. */
import { constants, openSync, write, writeSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { MESSAGE_BYTES, onMessage, STEP, send } from "./floor-wire.ts";

/** The log is a ring of preallocated records. */
const RECORDS = 20_000;
const RECORD = Buffer.alloc(MESSAGE_BYTES);
const [file = "", leaderPort] = process.argv.slice(2);
const log = openSync(file, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
writeSync(log, Buffer.alloc(RECORDS * MESSAGE_BYTES));

const followers: Socket[] = [];
const watchers: Socket[] = [];
const clients = new Map<number, Socket>();
/** The number of durable copies of each write that is not committed yet. */
const copies = new Map<number, number>();
const leader = leaderPort === undefined ? null : onMessage(connect(Number(leaderPort), "127.0.0.1"), handle);

function handle(step: number, request: number, from: Socket): void {
  switch (step) {
    case STEP.watch:
    case STEP.follow:
      (step === STEP.watch ? watchers : followers).push(from);
      break;
    case STEP.serializable:
    case STEP.confirm:
      send(from, STEP.done, request);
      break;
    case STEP.linearizable:
      clients.set(request, from);
      send(leader ?? (followers[0] as Socket), STEP.confirm, request);
      break;
    case STEP.write:
      if (!followers.includes(from)) clients.set(request, from);
      if (leader === null) replicate(request);
      else send(leader, STEP.write, request);
      break;
    case STEP.append:
      sync(request, () => send(from, STEP.appended, request));
      break;
    case STEP.appended:
      copied(request);
      break;
    case STEP.committed:
      apply(request);
      break;
    default:
      respond(request);
  }
}

function replicate(request: number): void {
  copies.set(request, 0);
  for (const follower of followers) send(follower, STEP.append, request);
  sync(request, () => copied(request));
}

function sync(request: number, synced: () => void): void {
  write(log, RECORD, 0, MESSAGE_BYTES, (request % RECORDS) * MESSAGE_BYTES, (error) => {
    if (error !== null) throw error;
    synced();
  });
}

function copied(request: number): void {
  const count = copies.get(request);
  if (count === 0) copies.set(request, 1);
  if (count !== 1) return;
  copies.delete(request);
  for (const follower of followers) send(follower, STEP.committed, request);
  apply(request);
}

function apply(request: number): void {
  respond(request);
  for (const watcher of watchers) send(watcher, STEP.event, request);
}

function respond(request: number): void {
  const client = clients.get(request);
  if (client !== undefined) send(client, STEP.done, request);
  clients.delete(request);
}

const server = createServer((socket) => onMessage(socket, handle)).listen(0, "127.0.0.1", () => {
  const ready = (): unknown => process.send?.((server.address() as AddressInfo).port);
  if (leader === null) return ready();
  send(leader, STEP.follow, 0);
  return leader.write("", ready);
});
process.on("disconnect", () => process.exit());

/**
 * The class of each command and route, and the tasks that stand for the routine ones.
 *
 * A task is a command or a request with its body, without spaces in any word. `{name}` is a value
 * of the scene. What follows `->` must be in the answer. The tasks run in this order.
 */

const lines = (text: string): string[] => text.split(/\s*\n\s*/).filter((line) => line !== '');

/** These cost what the tables, index runs and archive files hold that they touch. */
export const ERASURE = [
  'stream erase',
  'backup retire',
  'projections reset',
  'projections delete',
  'POST /projections/{name}/reset',
  'DELETE /projections/{name}',
  'POST /streams/{streamId}/erase',
  'POST /streams/{streamId}/erase-events',
];

/** These must see every event, or every entry of an index. */
export const WHOLE = [
  ...['check', 'copy', 'backup verify', 'backup restore', 'backup drill'],
  ...['cluster fork', 'cluster add-learner', 'cluster promote', 'cluster replace', 'cluster rejoin'],
  ...['indexes create', 'indexes on', 'indexes off', 'indexes drop'],
  ...['POST /indexes', 'PATCH /indexes/{name}', 'DELETE /indexes/{name}'],
];

/** These touch no stored events, or begin a new store. */
export const WITHOUT_STORE = [
  ...['certs create', 'certs show', 'cql init', 'cql check', 'bench', 'bench-empty-server'],
  ...['dev-cluster', 'cluster bootstrap'],
];

/**
 * These tasks are whole too. They show that the meter sees a scan. An erasure by selection must
 * find removed events, which no index has.
 */
export const SCANS = lines(`
  streams --all
  read --all --count
  erase --tag customer:7 --dry-run
  erase --data customer=c7 --dry-run
  backup verify --from {archive}
`);

export const BY_CORRELATION = 'read --all --correlation-id story -> rare-old';

export const READS = lines(`
  read order-7 -> item-added
  read order-7 --backwards --limit 1 -> item-added
  read --all --limit 10 -> rare-old
  read --all --backwards --limit 10 -> rare-new
  read --all --from-time {time} --limit 10 -> rare-new
  read --all --since {time} --text rare -> rare-new
  read --all --type rare-old -> rare-old
  read --all --type-prefix rare- -> rare-new
  read --all --type-prefix rare-o --type-prefix rare-n --backwards -> rare-old
  read --all --type-prefix rare- --count -> 8
  read --all --tag customer:7 -> order-7
  read --all --stream note-1 -> rare-new
  read --all --stream order-1 -> item-added
  read --all --stream-prefix note- -> rare-new
  read --all --data customer=c7 -> order-7
  read --all --event-id 00000000-0000-4000-8000-000000000175 -> order-7
  tail note-1 --from-start --limit 8 -> rare-new
  tail --type-prefix rare-n --from-start --limit 1 -> rare-new
  types -> rare-old
  types --system -> $metadata
  types --stream-prefix note- -> rare-old
  streams --limit 20 -> note-1
  streams --prefix note- -> note-1
  stream show order-7
  stream erasure {erasure}
  erase --stream-prefix note- --dry-run
  indexes list -> customer
  indexes wait
  clients
  export {directory}/old.ndjson --type rare-old
  export {directory}/old.ndjson --type rare-old --resume
  export {directory}/new.ndjson --from {end}
  export {directory}/new.ndjson --from {end} --resume
  export {directory}/notes --type-prefix rare- --format parquet
  export {directory}/notes --type-prefix rare- --format parquet --timeout 5m
  cluster status
  cluster members
  cluster watch
  GET /streams?pageSize=20 -> note-1
  GET /streams/order-8/events -> item-added
  GET /streams/order-8/revision?time={time}
  GET /streams/order-8/metadata
  GET /streams/order-8/live -> item-added
  GET /events?direction=backwards&streamRegex=^&searchMillis=60000 -> rare-new
  GET /events?direction=backwards&typePrefix=rare-&searchMillis=60000 -> rare-old
  GET /events/count?tag=customer:8 -> "count":100
  GET /event-types -> rare-old
  GET /events/live?typePrefix=rare- -> rare-new
  GET /events/lookup?event=0@order-8 -> order-placed
  POST /erasures {"streamPrefix":"note-","reason":"test","dryRun":true}
  GET /erasures/{erasure}
  GET /indexes
  GET /cluster/clients
  GET /cluster
  GET /cluster/members
  GET /server
  GET /history
  GET /alerts
`);

export const WRITES = lines(`
  append order-10 --type paid --expect 99
  append order-7 --type order-placed --id 00000000-0000-4000-8000-000000000175
  append fresh-1 --type paid
  import {directory}/import.ndjson
  import {directory}/import.ndjson --verify
  verify --duration 1ms --rate 4 --max-pause 1h --state {directory}/verifier -> passed
  stream set order-10 --acl-read ann
  POST /streams/order-11/events {"events":[{"type":"paid"}]}
  POST /transactions {"appends":[{"streamId":"order-12","events":[{"type":"paid"}]}]}
  PUT /streams/order-11/metadata {"metadata":{"custom":"{}"}}
`);

export const GROUPS = lines(`
  groups create g --type-prefix rare- --after-parked continue
  groups show g --json -> "lagEvents":
  groups update g --retries 0
  consume g --limit 8 --exec false
  groups list
  groups parked g -> note-1
  GET /groups/g/parked -> note-1
  GET /streams/note-1/events/0/fates -> parked
  groups parked g --summary
  GET /groups/g/parked/search?stream=note-1 -> note-1
  POST /groups/g/parked/unpark {"filter":{"stream":"none"}}
  groups stop g
  groups start g
  POST /groups/g/stop
  POST /groups/g/start
  groups replay g --id 0
  groups discard g --id 1 --yes
  POST /groups/g/parked/replay {"selection":{"ids":[2]}}
  POST /groups/g/parked/discard {"selection":{"all":true}}
  groups seek g --to-start --yes
  POST /groups/g/seek {"end":true}
  groups delete g --yes
  groups create recent --from-end
  groups delete recent --yes
  POST /groups {"name":"h","source":{"streamId":"empty"}}
  PATCH /groups/h {"settings":{"retriesMax":0}}
  GET /groups/h
  DELETE /groups/h
  POST /groups {"name":"t","end":true,"source":{"all":{"filter":{"query":{"items":[{"types":["a"]}]}}}}}
  POST /groups/t/types {"filter":{"query":{"items":[{"types":["a","b"]}]}}}
  DELETE /groups/t
  POST /webhooks {"group":{"name":"w","source":{"streamId":"empty"}},"webhook":{"url":"{url}","secret":"{secret}"}}
  PATCH /groups/w/webhook {"webhook":{"batchMax":5}}
  groups webhook w --rotate-secret
  GET /groups
  DELETE /groups/w/webhook
`);

export const PROJECTIONS = lines(`
  query {directory}/count.js -> 8
  projections create p {directory}/faulty.js
  projections skip p {first}
  POST /projections/p/skip {"position":{second}}
  projections state p --wait -> 6
  projections show p
  projections list
  projections stop p
  projections update p {directory}/count.js
  projections start p
  projections state p --wait --result -> 6
  POST /projections {"name":"q","script":"fromCategory('note').foreachStream().when({$init:()=>0,$any:(n)=>n+1})"}
  projections state q note-1 --wait -> 8
  POST /projections/q/stop
  PATCH /projections/q {"script":"fromCategory('note').foreachStream().when({$init:()=>0,$any:(n)=>n+2})"}
  POST /projections/q/start
  projections partitions q -> note-1
  GET /projections/q/partitions -> note-1
  GET /projections/q/state?partition=note-1&atLeast={end} -> "state":8
  GET /projections/q
  PUT /projections/q {"etag":"{etag}","emit":true}
  POST /projections/q/ensure {"script":"fromCategory('note').foreachStream().when({$init:()=>0,$any:(n)=>n+3})","version":1}
  projections try p {directory}/count.js --json -> "state":"8"
  POST /projections/q/try {"script":"fromAll().when({$init:()=>0,$any:(n)=>n+1})","limit":3} -> event-limit
  GET /projections
`);

export const ACCESS = lines(`
  roles set watcher --grant cluster-read
  roles list
  roles set-default-acl {"$userStreamAcl":{"$r":"watcher","$w":[],"$d":[],"$mr":[],"$mw":[]}}
  roles remove-default-acl
  users set ann --roles watcher --password-file {password}
  users change-password --password-file {password}
  users list
  PATCH /users/absent {"expectedVersion":"none","remove":true}
  PATCH /roles/absent {"expectedVersion":"none","remove":true}
  tokens create ann --json
  tokens list
  tokens revoke {id}
  users disable ann
  users enable ann
  users remove ann
  roles remove watcher
  PUT /roles/orders {"grants":[{"actions":["read"],"streams":"order-*"}]}
  GET /roles
  PUT /default-acl {"stream":"$all","document":"{}"}
  DELETE /default-acl
  PUT /users/bob {"password":"the-first-password","roles":["orders"]}
  POST /password {"name":"bob","currentPassword":"the-first-password","newPassword":"the-second-password"}
  GET /users
  POST /tokens {"user":"bob"}
  GET /tokens
  DELETE /tokens/{id}
  POST /users/bob/disable
  POST /users/bob/enable
  DELETE /users/bob
  DELETE /roles/orders
  POST /sign-in
  POST /sign-out
  GET /me
  GET /audit?direction=backwards
`);

/** Each of these includes the reclaiming that follows it. */
export const REMOVALS = lines(`
  stream delete order-20 --yes
  stream delete order-21 --tombstone --yes
  stream truncate order-22 --before 50 --yes
  stream set order-23 --max-count 10 --yes
  stream set order-24 --max-age 1s --yes
  DELETE /streams/order-25
`);

export const BACKUPS = lines(`
  backup create --to {archive}
  backup list --from {archive}
  backup extract order-7 --from {archive} -> item-added
  backup prune --from {archive} --keep 1s
`);

/** These need a stopped server. */
export const OFFLINE = lines(`
  users reset-admin {data} --password-file {password}
  backup create --to {archive} --from {data}
`);

/** These need a second member. */
export const MEMBERS = lines(`
  cluster invite
  cluster rotate-key
  cluster transfer second
  cluster transfer
  cluster remove second
`);

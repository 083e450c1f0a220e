/** The drills for the mistakes of people, in which all machines keep working. */
import assert from "node:assert/strict";
import { pageOf } from "../../support/snippets.ts";
import { CERTIFICATES, FIRST, partOf, SETTINGS, VARIABLES } from "../../support/walk/nodes.ts";
import { BACKUP, type Site, TROUBLESHOOTING } from "./site.ts";

/** The deletion of so many keys takes several revisions. */
const USERS = 5_000;

/** Deletes the keys twice: they come back from the history, and then from a backup. */
export async function deletedPrefix(site: Site): Promise<void> {
  await site.startBackups();
  await site.type(`seq -f '{"key":"users/%g","value":"old"}' ${USERS} | raft-kv import --fast`);
  const before = await site.type("raft-kv list users/");
  const printed = await site.type("raft-kv del users/ --prefix");
  await site.writer.progress();
  // Without other advice, the page lets the operator undo the one revision that was printed.
  const [advised] = /(?<=to undo all of it: ).*/u.exec(printed) ?? [];
  await site.type(advised ?? `raft-kv undo ${partOf(printed, /(?<=revision )\d+/u)}`);
  assert.equal(Number(await site.type("raft-kv list users/ --count")), USERS);

  const revision = await site.writer.progress();
  await site.type("raft-kv del users/ --prefix; raft-kv put users/1 new");
  await site.verdict(null, 1);
  await site.rewindTo(revision);
  const side = BACKUP.block("init side").replace("env -i", "exec env -i");
  const config = site.nodes.placed(1, "export RAFT_KV_CONFIG=/etc/raft-kv/node.json\n");
  site.machines.start(1, VARIABLES + config + side);
  await site.typeUntil(`${BACKUP.inline("/readyz")} && echo up`, /up\n$/u);
  await site.type(BACKUP.block("raft-kv import"));
  assert.equal(await site.type("raft-kv list users/"), before.replace("old", "new"));
}

export async function lostAdminToken(site: Site): Promise<void> {
  const { inline } = pageOf("docs/access.md");
  await site.type("mv secrets/admin-token lost.token; touch secrets/admin-token");
  await site.doctorFinds(/(?:it needs a valid token.*){3}/u);

  await site.type(inline("raft-kv init new"));
  const giveNewToken = async (id: number): Promise<void> => {
    site.nodes.copyTo(id, "new");
    await site.nodes.type(id, `${inline("install -m")}\n${inline("systemctl restart")}`);
    await site.ready(id);
  };
  await giveNewToken(1);
  await site.type("cp new/admin-token secrets/admin-token");
  await site.verdict(null, 1);
  const tokens = await site.type(inline("raft-kv token list"));
  await site.type(inline("token revoke").replace("ID", partOf(tokens, /^\d+(?=\t.*\tadmin$)/mu)));
  for (const id of [2, 3]) await giveNewToken(id);
  await site.typeUntil("raft-kv doctor --token-file lost.token", /(?:a valid token.*){3}/su);
}

/** Repeats only the `install` command of the nodes' settings, as the page says for a renewal. */
async function installCertificates(site: Site): Promise<void> {
  const install = partOf(SETTINGS, /^install .*\n.*/mu);
  for (const id of FIRST) {
    site.nodes.copyTo(id, "secrets");
    await site.nodes.type(id, `ID=${id}\n${install}`);
  }
}

export async function expiredCertificates(site: Site): Promise<void> {
  for (const id of FIRST) {
    const file = `secrets/node${id}.pem`;
    await site.type(`
      openssl x509 -x509toreq -copy_extensions copy -in ${file} -key secrets/node${id}-key.pem > csr
      openssl x509 -req -copy_extensions copy -in csr -days 0 -out ${file} \\
        -CA secrets/authority.pem -CAkey authority-key.pem`);
  }
  await installCertificates(site);
  await site.doctorFinds(/(?:has expired: renew the file in --tls-cert.*){3}/u);
  const look = TROUBLESHOOTING.inline("-enddate").replace("FILE", "secrets/node1.pem");
  assert.ok(Date.parse(partOf(await site.type(look), /(?<=notAfter=).*/u)) <= Date.now());
  // Prometheus can scrape only as long as its old connections last.
  await site.prometheus.pages("RaftKvCertificateExpires", "RaftKvAllDown");

  await site.type(CERTIFICATES);
  await installCertificates(site);
  await site.verdict(null, 1);
}

/** Steps 2 and 3 of docs/upgrading.md. `release` is the script of the last release. */
export async function rollback(site: Site, release: string): Promise<void> {
  const current = site.nodes.program;
  const old = `'${process.execPath}' '${release}'`;
  site.nodes.program = old;
  await site.found();
  const versions = /raft-kv \S+ runs on nodes 1, 2, 3/u;
  const before = partOf(await site.typeUntil("raft-kv doctor", versions), versions);
  site.nodes.program = current;
  for (const id of FIRST) await site.restart(id);
  await site.writer.progress();

  site.nodes.program = old;
  for (const id of [3, 2]) {
    await site.restart(id);
    await site.doctorFinds(/The nodes run different versions/u);
    await site.verdict(null, 1);
  }
  await site.restart(1);
  assert.equal(partOf(await site.typeUntil("raft-kv doctor", versions), versions), before);
}

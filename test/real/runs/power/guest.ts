/** A virtual machine with one CPU, and a network that reaches nothing. */
import { existsSync } from "node:fs";
import { connect } from "node:net";
import { Program } from "../../../../loadtest/processes/program.ts";
import { until } from "../../support/cluster-process.ts";
import { GUEST_PATIENCE_MS, onHost, type Rig } from "./rig.ts";

export interface Machine {
  /** A boot without systemd is much shorter. */
  readonly init: "systemd" | "shell";
  /** They become /dev/vda, /dev/vdb and so on. */
  readonly disks: readonly string[];
}

/** A script in the guest. */
export interface Job {
  output(): string;
  hasEnded(): boolean;
}

const KERNEL = [
  "root=/dev/nvme0n1 rootwait console=ttyS0 quiet panic=-1 net.ifnames=0",
  // With random addresses, qemu would translate each program again at each start.
  "norandmaps mitigations=off init_on_alloc=0 transparent_hugepage=never nowatchdog",
  "cryptomgr.notests tsc=reliable no_timer_check lsm=capability",
].join(" ");
const INIT = { systemd: "rw systemd.firstboot=off", shell: "ro init=/rig/init" } as const;
const SUCCESS = "\nexit code 0\n";

/** Runs `use` with a machine whose root is as it was built. */
export async function withGuest<Result>(
  rig: Rig,
  machine: Machine,
  use: (guest: Guest) => Promise<Result>,
): Promise<Result> {
  const overlay = `${rig.home}/${machine.init}.qcow2`;
  await onHost("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", "root.img", overlay);
  const guest = new Guest(rig, machine);
  try {
    await guest.boot();
    return await use(guest);
  } finally {
    await guest.cutPower();
  }
}

export class Guest {
  /** Leads to the guest's port 8001. */
  readonly url: string;
  readonly #rig: Rig;
  readonly #machine: Machine;
  #qemu: Program | undefined;

  constructor(rig: Rig, machine: Machine) {
    this.url = `http://127.0.0.1:${rig.guestPort}`;
    this.#rig = rig;
    this.#machine = machine;
  }

  async boot(): Promise<void> {
    const args = qemuArguments(this.#rig, this.#machine);
    const qemu = new Program({ file: "qemu-system-x86_64", args, directory: this.#rig.home });
    this.#qemu = qemu;
    await until({ what: "the guest boots", limitMs: GUEST_PATIENCE_MS }, () => {
      qemu.assertAlive();
      return qemu.hasPrinted("the shell listens") || undefined;
    });
  }

  async cutPower(): Promise<void> {
    const qemu = this.#qemu;
    if (qemu === undefined) return;
    this.#qemu = undefined;
    qemu.end();
    const patience = { what: "qemu ends", limitMs: GUEST_PATIENCE_MS };
    await until(patience, () => !existsSync(`/proc/${qemu.pid}`) || undefined);
  }

  /** The output ends with the exit code, unless the power is cut first. */
  start(script: string): Job {
    const socket = connect(this.#rig.shellPort, "127.0.0.1").setEncoding("utf8");
    let output = "";
    const keep = (text: unknown): void => {
      output += String(text);
    };
    socket.on("data", keep).on("error", keep);
    socket.write(`(set -e\n${script}\n) </dev/null; printf '\\nexit code %d\\n' $?; exit\n`);
    return { output: () => output, hasEnded: () => socket.closed };
  }

  /** Returns the output of a script, and throws at its first command that fails. */
  async run(script: string): Promise<string> {
    const output = await outputAtEnd(this.start(script), script);
    if (!output.endsWith(SUCCESS)) throw new Error(`${script}\n${output}`);
    return output.slice(0, -SUCCESS.length).trim();
  }
}

export async function outputAtEnd(job: Job, name: string): Promise<string> {
  const patience = { what: `the end of ${name}`, limitMs: GUEST_PATIENCE_MS };
  return await until(patience, () => (job.hasEnded() ? job.output() : undefined));
}

function qemuArguments({ shellPort, guestPort }: Rig, { init, disks }: Machine): readonly string[] {
  const forwards = `hostfwd=tcp:127.0.0.1:${shellPort}-:7,hostfwd=tcp:127.0.0.1:${guestPort}-:8001`;
  const options = [
    // In some virtual machines KVM starts, but then halts the guest, and qemu does not end.
    "-accel tcg -cpu Westmere -smp 1 -m 2048 -nodefaults -display none -no-reboot",
    "-serial stdio -kernel root/vmlinuz -device virtio-rng-pci",
    `-nic user,model=virtio-net-pci,restrict=on,${forwards}`,
    `-drive if=none,id=root,cache=unsafe,file=${init}.qcow2 -device nvme,drive=root,serial=root`,
  ];
  const drives = disks.flatMap((file) => ["-drive", `if=virtio,format=raw,file=${file}`]);
  return [...options.join(" ").split(" "), ...drives, "-append", `${KERNEL} ${INIT[init]}`];
}

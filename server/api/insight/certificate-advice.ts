/** Advice about the files of a node's certificate. The end of the certificate is a finding. */
import type { CertificateStatus } from "../../platform/tls/certificate.ts";
import type { Advice } from "./advice.ts";
import { CERTIFICATE_DAYS, DAY_MS } from "./findings.ts";

export function adviceOnCertificate(
  nodeId: number,
  { authorities, refusal, clientAuthorityProblem }: CertificateStatus,
  wallMs: number,
): readonly Advice[] {
  const all: Advice[] = [];
  for (const { option, subject, endsAt } of authorities) {
    const days = Math.floor((endsAt - wallMs) / DAY_MS);
    if (days >= CERTIFICATE_DAYS) continue;
    all.push({
      code: "authority",
      text: `The CA ${subject} in --${option} of node ${nodeId} ${days < 0 ? "has expired" : `expires in ${days} days`}.`,
      advice: "Renew the CA in that file, or remove an unused one; no restart is needed.",
    });
  }
  if (refusal !== undefined) {
    all.push({
      code: "certificate-refused",
      text: `Node ${nodeId} keeps its old certificate: ${refusal}.`,
      advice: "Correct that file before the node restarts, because a start needs usable files.",
    });
  }
  if (clientAuthorityProblem !== undefined) {
    all.push({
      code: "client-authority",
      text: `The --tls-client-ca of node ${nodeId} is incomplete: ${clientAuthorityProblem}.`,
      advice: "Put each client CA into that file, with its root; no restart is needed.",
    });
  }
  return all;
}

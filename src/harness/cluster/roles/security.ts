/** The placeholders through which a member's commands get the cluster's keys. */
import { authority } from "../../../base/authority.ts";
import { clientSchemeOf, type SecurityFeature } from "../../model/security.ts";
import type { SECURITY_PLACEHOLDERS } from "../../targets/file/placeholders.ts";
import { KEY_FILES } from "../keys.ts";
import type { RoleMember } from "./role.ts";

/** The paths of a feature that is off are empty, which programs take for a setting that is not given. */
export function securityValues({
  options: { security = [] },
  keyFolder,
  instance,
}: RoleMember): ReadonlyMap<string, string> {
  const path = (feature: SecurityFeature, file: string): string =>
    security.includes(feature) ? `${keyFolder}/${file}` : "";
  const values: Record<(typeof SECURITY_PLACEHOLDERS)[number], string> = {
    scheme: clientSchemeOf(security),
    "tls.cert": path("tls", KEY_FILES.serverCert),
    "tls.key": path("tls", KEY_FILES.serverKey),
    "tls.ca": path("tls", KEY_FILES.ca),
    "tls.clientCa": path("mutualTls", KEY_FILES.ca),
    "tls.crl": path("revocationList", KEY_FILES.revocationList),
    http: instance.httpPort === undefined ? "" : authority(instance.host, instance.httpPort),
    "jwt.key": path("jwt", KEY_FILES.jwtKey),
    "jwt.publicKey": path("jwt", KEY_FILES.jwtPublicKey),
  };
  return new Map(Object.entries(values));
}

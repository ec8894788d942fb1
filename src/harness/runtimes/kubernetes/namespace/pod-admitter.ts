/** Creates pods, and learns from refusals which limits and which user ID their namespace demands. */
import { hasStatus } from "../error.ts";
import {
  assignedUser,
  conform,
  demandedLimits,
  limitsText,
  type PodManifest,
  type PodRules,
} from "../pods/admission.ts";
import type { RunNamespace } from "./run-namespace.ts";

/** Its methods reject with `KubernetesError`, or with the signal's reason. */
export class PodAdmitter {
  readonly #namespace: RunNamespace;
  #rules: PodRules;

  constructor(namespace: RunNamespace) {
    const { limits = {}, user } = namespace.settings;
    this.#namespace = namespace;
    this.#rules = { limits, user };
  }

  async create(pod: PodManifest, signal: AbortSignal): Promise<void> {
    const namespace = this.#namespace;
    await this.#admit(pod, (body) => namespace.create("pods", body, signal), signal).catch(async (error) => {
      // Admission precedes the check of the name, so a full quota also refuses the repeat of a create that took effect.
      if (!hasStatus(error, 403) || (await namespace.pod(pod.metadata.name ?? "", signal)) === undefined) throw error;
    });
  }

  /** Adapts the template of a Job by a dry run, because the Job would only keep failing to create its pods. */
  async adapt(template: PodManifest, signal: AbortSignal): Promise<PodManifest> {
    const namespace = this.#namespace;
    const pod = { ...template, metadata: { ...template.metadata, name: "dry-run" } };
    const path = `${namespace.path("pods")}?dryRun=All`;
    await this.#admit(pod, (body) => namespace.api.call("POST", path, { body, signal }), signal).catch((error) => {
      // The Job's controller has other permissions than this user, and reports its own refusals.
      if (!hasStatus(error, 400, 403, 422)) throw error;
    });
    // OpenShift admits an administrator's pod with any user ID, but not the pods of that administrator's Job.
    await this.#learnUser(signal);
    return conform(template, this.#rules);
  }

  async #admit(pod: PodManifest, send: (pod: PodManifest) => Promise<unknown>, signal: AbortSignal): Promise<void> {
    for (;;) {
      try {
        await send(conform(pod, this.#rules));
        return;
      } catch (error) {
        if (!hasStatus(error, 403) || !(this.#learnLimits(error.message) || (await this.#learnUser(signal))))
          throw error;
      }
    }
  }

  #learnLimits(refusal: string): boolean {
    const added = demandedLimits(refusal, this.#rules.limits);
    if (added === null) return false;
    this.#rules = { ...this.#rules, limits: { ...this.#rules.limits, ...added } };
    this.#namespace.log(
      `a resource quota demands limits: containers without one get ${limitsText(added)} (--kube-limits)`,
    );
    return true;
  }

  async #learnUser(signal: AbortSignal): Promise<boolean> {
    if (this.#rules.user !== undefined) return false;
    const user = assignedUser((await this.#namespace.metadata(signal))?.annotations);
    if (user === undefined) return false;
    this.#rules = { ...this.#rules, user };
    this.#namespace.log(`pods run as user ${user}, which the platform has assigned to the namespace`);
    return true;
  }
}

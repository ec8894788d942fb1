#!/usr/bin/env node
/** The executable of `etcdctl-ts`: runs entry.ts from its bundle. */
import { runBundle } from "../bundle/run.ts";

runBundle("etcdctl");

/** How printed commands start faultline for a user of npx. */

/** Commands travel in reports. Without the option, npx would fetch the registry's package of this name elsewhere. */
export const NPX_FAULTLINE = "npx --no-install faultline";

/**
 * The variables that an application inherits if it runs as a process. A CI job keeps its secrets in variables of any
 * name, and a program may print all that it is given, so it gets only what it takes to build and start a program.
 */

type Environment = Readonly<Record<string, string | undefined>>;

/** By purpose, the names as the reference lists them. */
export const INHERITED_VARIABLES: Readonly<Record<string, string>> = {
  Tools:
    "PATH SHELL TERM LD_LIBRARY_PATH DYLD_LIBRARY_PATH CC CXX CGO_ENABLED GOROOT GOPATH GOENV GOFLAGS GOTOOLCHAIN GOWORK NODE_OPTIONS NODE_PATH PYTHONHOME PYTHONPATH PYTHONUSERBASE VIRTUAL_ENV CONDA_PREFIX PYENV_ROOT PYENV_VERSION JAVA_HOME CLASSPATH CARGO_HOME RUSTUP_HOME RUSTUP_TOOLCHAIN DOTNET_ROOT GEM_HOME GEM_PATH ASDF_DATA_DIR MISE_DATA_DIR VOLTA_HOME DOCKER_HOST",
  Home: "HOME USER LOGNAME TMPDIR XDG_CONFIG_HOME XDG_DATA_HOME XDG_RUNTIME_DIR",
  Caches:
    "XDG_CACHE_HOME GOCACHE GOMODCACHE npm_config_cache NPM_CONFIG_CACHE PIP_CACHE_DIR UV_CACHE_DIR GRADLE_USER_HOME CARGO_TARGET_DIR",
  Locale: "LANG LANGUAGE LC_ALL LC_COLLATE LC_CTYPE LC_MESSAGES LC_NUMERIC LC_TIME TZ",
  Certificates:
    "SSL_CERT_FILE SSL_CERT_DIR NODE_EXTRA_CA_CERTS REQUESTS_CA_BUNDLE CURL_CA_BUNDLE GIT_SSL_CAINFO PIP_CERT GRPC_DEFAULT_SSL_ROOTS_FILE_PATH",
  Proxies: "HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY http_proxy https_proxy all_proxy no_proxy",
  "Package mirrors":
    "GOPROXY GOPRIVATE GONOPROXY GOSUMDB GONOSUMDB GOINSECURE npm_config_registry NPM_CONFIG_REGISTRY COREPACK_NPM_REGISTRY PIP_INDEX_URL PIP_EXTRA_INDEX_URL PIP_FIND_LINKS PIP_TRUSTED_HOST UV_DEFAULT_INDEX UV_INDEX UV_INDEX_URL",
};

const INHERITED = Object.values(INHERITED_VARIABLES).flatMap((names) => names.split(" "));

/** The part of faultline's environment that an application gets without asking for it. */
export function inheritedBy(environment: Environment): Record<string, string> {
  return Object.fromEntries(
    INHERITED.flatMap((name) => (environment[name] === undefined ? [] : [[name, environment[name]]])),
  );
}

export const PASS_ENV_ADVICE =
  "An application inherits few variables. If it needs one of yours, list the name under its key `passEnv`.";

/* bin/hearth and bin/python3 of the tree: run the tree's Python with the tree's C library.
 *
 * The libraries are named to the loader and not in the environment, so programs of the system that
 * Hearth starts keep their own libraries.
 */
#include "common.h"

#define OWN_AUTHORITIES "lib/python3.11/site-packages/certifi/cacert.pem"

/* Lists of certificate authorities: Debian and Arch, Fedora, openSUSE, Alpine. */
static const char *const SYSTEM_AUTHORITIES[] = {
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
    NULL,
};

/* Trust the operator's list of authorities, or else the system's, or else the tree's. */
static void choose_authorities(const char *tree) {
    const char *given = getenv("SSL_CERT_FILE");
    /* After an upgrade, the variable can still name the list of the previous tree. */
    if (given && *given && !strstr(given, OWN_AUTHORITIES)) return;
    const char *const *list = SYSTEM_AUTHORITIES;
    while (*list && access(*list, R_OK)) list++;
    setenv("SSL_CERT_FILE", *list ? *list : join(tree, OWN_AUTHORITIES), 1);
}

int main(int count, char **given) {
    hold_server_signals(count, given);
    char *tree = own_path();
    int is_python = !strcmp(cut_name(tree), "python3");
    cut_name(tree);
    choose_authorities(tree);

    char **words = allocate((count + 10) * sizeof *words), **word = words;
    *word++ = join(tree, "libexec/hearth"); /* The loader. Its name is the name of the process. */
    *word++ = "--library-path";
    *word++ = join(tree, "lib");
    *word++ = "--argv0"; /* Python takes sys.executable and its settings from this path. */
    *word++ = join(tree, "bin/python3");
    *word++ = join(tree, "libexec/python");
    /* Ignore PYTHON… variables and the working directory, and write nothing into the tree. */
    if (!is_python || count < 2 || strcmp(given[1], "-IB")) *word++ = "-IB";
    if (!is_python) {
        *word++ = "-m";
        *word++ = "hearth";
    }
    for (int index = 1; index < count; index++) *word++ = given[index];
    execv(words[0], words);
    fail("%s cannot be started: %m. Install Hearth again.", words[0]);
}

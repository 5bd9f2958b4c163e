/* Helpers of both launchers. They are linked statically, and need nothing of the system. */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

/* Print an error, and exit with status 1. */
__attribute__((noreturn, format(printf, 1, 2))) static void fail(const char *format, ...) {
    va_list values;
    va_start(values, format);
    fputs("Error: ", stderr);
    vfprintf(stderr, format, values);
    fputc('\n', stderr);
    exit(1);
}

static void *allocate(size_t bytes) {
    void *memory = calloc(1, bytes);
    if (!memory) fail("There is not enough memory to start Hearth.");
    return memory;
}

/* Return "FOLDER/NAME" in new memory. */
static char *join(const char *folder, const char *name) {
    char *path = allocate(strlen(folder) + strlen(name) + 2);
    sprintf(path, "%s/%s", folder, name);
    return path;
}

/* Return the absolute path of this program, without links. It works without /proc. */
static char *own_path(void) {
    char *path = realpath((const char *)getauxval(AT_EXECFN), NULL);
    if (!path) fail("Hearth cannot find its own file: %m. Start it by its full path.");
    return path;
}

/* Remove the last part of an absolute path, and return that part. */
static char *cut_name(char *path) {
    char *slash = strrchr(path, '/');
    *slash = '\0';
    return slash + 1;
}

/* Keep the signals of `hearth serve` pending until it can handle them. See hearth/util/signals.py. */
static void hold_server_signals(int count, char **words) {
    static const int NUMBERS[] = {SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
    sigset_t held;
    if (count < 2 || strcmp(words[1], "serve")) return;
    sigemptyset(&held);
    for (size_t index = 0; index < sizeof NUMBERS / sizeof *NUMBERS; index++) sigaddset(&held, NUMBERS[index]);
    sigprocmask(SIG_BLOCK, &held, NULL);
}

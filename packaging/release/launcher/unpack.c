/* The head of the executable: unpack the tree once, then run its bin/hearth.
 *
 * The file consists of this program, PAYLOAD_BYTES of a tar archive in zstd, and TREE_ID.
 * A tree gets its final name only when it is whole and on disk.
 */
#include "common.h"

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <tar.h>
#include <zstd.h>

#define ID_BYTES (sizeof TREE_ID - 1)
#define BLOCK_BYTES 512
#define BUFFER_BYTES (1 << 18)
/* The folder for a tree that is being unpacked or deleted. */
#define SCRATCH "hearth-incomplete"
/* Lowest descriptor for the lock of the tree. Low numbers belong to inherited sockets. */
#define LOCK_DESCRIPTOR 100
/* The environment variable with the descriptor that this lock has got. */
#define LOCK_VARIABLE "_HEARTH_TREE_LOCK"

static const char *executable, *place;

/* --- The folder for trees --- */

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *depth) {
    return remove(path);
}

static void remove_scratch(void) {
    nftw(join(place, SCRATCH), remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

/* Create a folder with its parents. Return why it cannot hold programs, or NULL. */
static const char *objection(char *folder) {
    struct stat about;
    struct statvfs disk;
    for (char *slash = folder; (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        mkdir(folder, 0700);
        *slash = '/';
    }
    if (mkdir(folder, 0700) && errno != EEXIST) return strerror(errno);
    if (stat(folder, &about) || statvfs(folder, &disk)) return strerror(errno);
    if (!S_ISDIR(about.st_mode)) return "it is not a folder";
    if (about.st_uid != geteuid() && about.st_uid != 0) return "it belongs to another user";
    if (about.st_mode & (S_IWGRP | S_IWOTH)) return "other users can write to it";
    if (disk.f_flag & ST_NOEXEC) return "its disk is mounted with noexec";
    if (access(join(folder, TREE_ID), X_OK) && access(folder, W_OK)) return strerror(errno);
    return NULL;
}

/* Return the first folder that can hold programs. */
static const char *choose_place(void) {
    char *given = getenv("HEARTH_UNPACKED");
    if (given && *given) {
        const char *reason = objection(given);
        if (reason) fail("Hearth cannot use %s: %s. Set HEARTH_UNPACKED to another folder.", given, reason);
        return realpath(given, NULL) ?: given;
    }
    static const char *const CACHES[][2] = {
        {"CACHE_DIRECTORY", "programs"},
        {"XDG_CACHE_HOME", "hearth/programs"},
        {"HOME", ".cache/hearth/programs"},
    };
    for (size_t index = 0; index < sizeof CACHES / sizeof *CACHES; index++) {
        const char *cache = getenv(CACHES[index][0]);
        struct stat about;
        if (!cache || *cache != '/') continue;
        /* sudo can keep the variables of its caller. Root must leave nothing in that home. */
        if (!stat(cache, &about) && about.st_uid != geteuid()) continue;
        char *folder = join(cache, CACHES[index][1]);
        if (!objection(folder)) return folder;
    }
    char *beside = strdup(executable);
    cut_name(beside);
    beside = join(beside, ".hearth-programs");
    if (!objection(beside)) return beside;
    fail("Hearth found no folder to unpack itself into. Set HEARTH_UNPACKED to a folder of your own.");
}

/* Return when another tree was last started, or 0 if the name is not that of another tree. */
static long long started_ns(int trees, const char *name) {
    struct stat about;
    if (strlen(name) != ID_BYTES || !strcmp(name, TREE_ID)) return 0;
    if (strspn(name, "0123456789abcdef") != ID_BYTES) return 0;
    if (faccessat(trees, join(name, "libexec/hearth"), F_OK, 0)) return 0;
    if (fstatat(trees, name, &about, AT_SYMLINK_NOFOLLOW)) return 0;
    return about.st_mtim.tv_sec * 1000000000LL + about.st_mtim.tv_nsec;
}

/* Delete other trees, except those that run and the one that was started last. */
static void remove_old_trees(int trees) {
    struct dirent **entries;
    int count = scandir(place, &entries, NULL, NULL);
    long long latest_ns = 0;
    for (int index = 0; index < count; index++) {
        long long at_ns = started_ns(trees, entries[index]->d_name);
        if (at_ns > latest_ns) latest_ns = at_ns;
    }
    for (int index = 0; index < count; index++) {
        const char *name = entries[index]->d_name;
        long long at_ns = started_ns(trees, name);
        if (!at_ns || at_ns == latest_ns) continue;
        int tree = openat(trees, name, O_RDONLY | O_DIRECTORY);
        if (!flock(tree, LOCK_EX | LOCK_NB) && !renameat(trees, name, trees, SCRATCH)) remove_scratch();
        close(tree);
    }
}

/* --- Unpacking --- */

static int source;
static size_t unread_bytes = PAYLOAD_BYTES;
static ZSTD_DStream *stream;
static ZSTD_inBuffer input;
static size_t frame_is_open = 1;

__attribute__((noreturn)) static void damaged(void) {
    remove_scratch();
    fail("%s is incomplete or damaged. Download it again.", executable);
}

__attribute__((noreturn)) static void cannot_write(void) {
    const char *reason = strerror(errno);
    remove_scratch();
    fail("Hearth cannot unpack itself into %s: %s. Free %d MB there, or set HEARTH_UNPACKED to another folder.",
         place, reason, TREE_MB);
}

static void open_payload(void) {
    char id[ID_BYTES];
    source = open(executable, O_RDONLY | O_CLOEXEC);
    if (source < 0) fail("%s cannot be read: %m. Allow this user to read it.", executable);
    off_t end = lseek(source, -(off_t)ID_BYTES, SEEK_END);
    if (read(source, id, ID_BYTES) != ID_BYTES || memcmp(id, TREE_ID, ID_BYTES)) damaged();
    if (lseek(source, end - PAYLOAD_BYTES, SEEK_SET) < 0) damaged();
    stream = ZSTD_createDStream();
    if (!stream) fail("There is not enough memory to start Hearth.");
}

/* Fill `into` with the next bytes of the archive. Return their number, which is less at its end. */
static size_t read_archive(char *into, size_t bytes) {
    static char compressed[BUFFER_BYTES];
    ZSTD_outBuffer output = {into, bytes, 0};
    while (output.pos < bytes && frame_is_open) {
        if (input.pos == input.size && unread_bytes) {
            ssize_t got = read(source, compressed, unread_bytes < BUFFER_BYTES ? unread_bytes : BUFFER_BYTES);
            if (got <= 0) damaged();
            unread_bytes -= got;
            input = (ZSTD_inBuffer){compressed, got, 0};
        }
        size_t before = input.pos + output.pos;
        frame_is_open = ZSTD_decompressStream(stream, &output, &input);
        if (ZSTD_isError(frame_is_open) || (frame_is_open && input.pos + output.pos == before)) damaged();
    }
    return output.pos;
}

static void write_file(int tree, const char *name, mode_t mode, size_t bytes) {
    static char buffer[BUFFER_BYTES];
    int file = openat(tree, name, O_WRONLY | O_CREAT | O_EXCL, mode);
    if (file < 0) cannot_write();
    while (bytes) {
        size_t piece = bytes < BUFFER_BYTES ? bytes : BUFFER_BYTES;
        size_t padded = (piece + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
        if (read_archive(buffer, padded) != padded) damaged();
        for (size_t done = 0; done < piece;) {
            ssize_t written = write(file, buffer + done, piece - done);
            if (written < 0) cannot_write();
            done += written;
        }
        bytes -= piece;
    }
    if (close(file)) cannot_write();
}

/* The header of an entry in the ustar format. */
struct header {
    char name[100], mode[8], owner[16], size[12], time[12], checksum[8], kind;
    char link[100], format[8], names[64], device[16], folder[155], padding[12];
};

static unsigned header_sum(struct header header) {
    unsigned sum = 0;
    memset(header.checksum, ' ', sizeof header.checksum);
    for (size_t index = 0; index < BLOCK_BYTES; index++) sum += ((unsigned char *)&header)[index];
    return sum;
}

static void unpack(int trees) {
    struct header header;
    char name[sizeof header.folder + sizeof header.name + 4];
    remove_scratch();
    open_payload();
    remove_old_trees(trees);
    mode_t mask = umask(022);
    if (mkdirat(trees, SCRATCH, 0755)) cannot_write();
    int tree = openat(trees, SCRATCH, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    /* Reading to the very end makes zstd compare its checksum. */
    while (read_archive((char *)&header, BLOCK_BYTES)) {
        if (!header.name[0]) continue;
        if (header_sum(header) != strtoul(header.checksum, NULL, 8)) damaged();
        sprintf(name, "./%.155s/%.100s", header.folder, header.name);
        if (strstr(name, "/../")) damaged();
        if (header.kind != DIRTYPE)
            write_file(tree, name, strtoul(header.mode, NULL, 8) & 0755, strtoul(header.size, NULL, 8));
        else if (mkdirat(tree, name, 0755))
            cannot_write();
    }
    if (syncfs(tree) || renameat(trees, SCRATCH, trees, TREE_ID)) cannot_write();
    umask(mask);
}

/* Keep the lock of a tree over execv. A server that upgrades itself gives up that of its old tree. */
static void hand_on_lock(int tree) {
    struct stat about;
    char number[16];
    int former = atoi(getenv(LOCK_VARIABLE) ?: "0");
    if (former >= LOCK_DESCRIPTOR && former != tree && !fstat(former, &about) && S_ISDIR(about.st_mode))
        close(former);
    sprintf(number, "%d", fcntl(tree, F_DUPFD, LOCK_DESCRIPTOR));
    setenv(LOCK_VARIABLE, number, 1);
}

int main(int count, char **words) {
    hold_server_signals(count, words);
    executable = own_path();
    place = choose_place();

    /* One process at a time looks at the trees. This lock ends with execv. */
    int trees = open(place, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (trees < 0) cannot_write();
    flock(trees, LOCK_EX);
    if (faccessat(trees, TREE_ID, F_OK, 0)) unpack(trees);

    /* This lock lasts as long as the program, and protects its tree from deletion. */
    int tree = openat(trees, TREE_ID, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    flock(tree, LOCK_SH);
    hand_on_lock(tree);
    futimens(tree, NULL);

    setenv("HEARTH_EXECUTABLE", executable, 1);
    char *start = join(place, TREE_ID "/bin/hearth");
    execv(start, words);
    fail("%s cannot be started: %m. Delete the folder %s/" TREE_ID ", and start Hearth again.", start, place);
}

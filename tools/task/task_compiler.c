#include "tools/task/task_compiler.h"

#include <elf.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hip/user/compiler/toolchain.h"
#include "hip/user/passes/unit.h"
#include "node/task/compiler.h"
#include "node/task/inputs.h"
#include "tools/cc/cc.h"
#include "tools/cli/verbs.h"
#include "tools/task/task_stream.h"

enum { FILES_MAX = 2 };

struct findings {
    bool has_kernels, loads_library;
    bool loads_toolkit;  // by its absolute path, which no worker has
};

// A unit begins with its size, and with the absolute path of the mycel that has built it (hip/user/passes/unit.h).
static bool contains_unit(struct slice file)
{
    uint8_t magic[4];
    struct writer w = writer_over(magic, sizeof magic);
    write_u32(&w, UNIT_MAGIC);
    const uint8_t *end = file.data + file.size;
    for (const uint8_t *at = file.data; (at = memmem(at, (size_t)(end - at), magic, sizeof magic));) {
        at += sizeof magic;
        struct reader r = reader_over(at, (size_t)(end - at));
        const uint32_t size = read_u32(&r);
        const struct slice program = read_slice(&r, PATH_MAX);
        const bool is_path = program.size > 1 && program.data[0] == '/' && !program.data[program.size - 1];
        if (is_path && size <= r.size) return true;
    }
    return false;
}

static bool contains_name(struct slice file, const char *name)
{
    return memmem(file.data, file.size, name, strlen(name) + 1);
}

static void examine_file(const char *path, struct findings *found)
{
    char magic[SELFMAG];
    struct stat st;
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return;
    const bool is_regular = !fstat(fd, &st) && S_ISREG(st.st_mode);
    const bool is_elf = is_regular && read(fd, magic, SELFMAG) == SELFMAG && memcmp(magic, ELFMAG, SELFMAG) == 0;
    void *bytes = is_elf ? mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    close(fd);
    if (bytes == MAP_FAILED) return;
    const struct slice file = {bytes, (size_t)st.st_size};
    if (contains_unit(file)) {
        found->has_kernels = true;
        found->loads_library |= contains_name(file, "libmycel.so.1");
        found->loads_toolkit |= contains_name(file, CC_SHARED_RUNTIME);
    }
    munmap(bytes, file.size);
}

// Only files with the right to be executed count, which the linker also gives to a shared library.
static void examine_tree(const char *path, struct findings *found)
{
    FTS *tree = fts_open((char *[]){(char *)(uintptr_t)path, NULL}, FTS_LOGICAL | FTS_NOCHDIR, NULL);
    for (const FTSENT *entry; tree && (entry = fts_read(tree));)
        if (entry->fts_info == FTS_F && entry->fts_statp->st_mode & S_IXUSR) examine_file(entry->fts_path, found);
    if (tree) fts_close(tree);
}

static bool names_workers_compiler(const struct args *args)
{
    const char *variable;
    for (size_t i = 0; (variable = args_nth(args, "env", i)); i++)
        if (cc_fits(variable, "MYCEL_CLANG MYCEL_CLANG=*")) return true;
    return false;
}

// Zig is one file that needs no library. The system's Clang can't be sent.
static void find_zig(const struct call *call, char path[PATH_MAX])
{
    static struct toolchain tools;
    if (!toolchain_choose(&tools) && tools.is_zig)
        memcpy(path, tools.linker, PATH_MAX);
    else
        output_note(&call->out, "The workers need Clang for the program's kernels. To send a compiler along, run %s.",
                    TOOLCHAIN_INSTALL);
}

void task_compiler_find(const struct call *call, size_t room, struct task_compiler *c)
{
    struct findings found = {0};
    const char *path;
    examine_file(call->args.rest[0], &found);  // it may lie in a lent folder
    for (size_t i = 0; (path = args_nth(&call->args, "send", i)); i++) examine_tree(path, &found);
    *c = (struct task_compiler){.is_needed = found.has_kernels && room >= FILES_MAX};
    if (found.has_kernels && !c->is_needed)
        output_note(&call->out, "The compiler for the program's kernels can't go along with so many files of --send.");
    if (!c->is_needed) return;
    if (!names_workers_compiler(&call->args)) find_zig(call, c->zig);
    if (found.loads_library) cc_find_installed_runtime(call->program, true, c->library);
    if (found.loads_toolkit)
        output_note(&call->out, "The program loads its runtime from the toolkit's folder. Unless the workers lend "
                                "that, link it with 'mycel cc', or with -static.");
}

bool task_compiler_send(const struct task_compiler *c, int to, uint8_t *buffer)
{
    if (!c->is_needed) return true;
    if (c->library[0] && !task_stream_file(to, TASK_STREAM_SENT, c->library, TASK_LIBRARY_FILE, buffer)) return false;
    return c->zig[0] ? task_stream_file(to, TASK_STREAM_SENT, c->zig, TASK_COMPILER_FILE, buffer)
                     : task_stream_head(to, TASK_STREAM_SENT, 0, TASK_COMPILER_FILE);
}

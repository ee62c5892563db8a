// The source of a launch, and `mycel kernel check FILE` without arguments: the file's kernels, each with a command.
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hip/user/compiler/inventory.h"
#include "hip/user/compiler/toolchain.h"
#include "tools/cli/client.h"
#include "tools/kernel/run.h"

_Static_assert((int)ARGS_SET_MAX <= (int)KERNEL_OPTIONS_MAX, "each flag has room in a request");

enum { PROBED_SHARED = 1024 };  // bytes; any size tells whether a kernel compiles

// The docs name examples by their paths in the repository. Without such a file, the path means the installed copy.
const char *kernel_run_find_source(const struct call *call, const char *path)
{
    static const char examples[] = "examples/kernels/";
    static char installed[PATH_MAX];
    const char *name = strrchr(call->program, '/');
    if (!name || strncmp(path, examples, strlen(examples)) != 0 || access(path, F_OK) == 0) return path;
    const int size = snprintf(installed, sizeof installed, "%.*s/../share/mycel/%s", (int)(name - call->program),
                              call->program, path);
    return size < PATH_MAX && access(installed, F_OK) == 0 ? installed : path;
}

void kernel_run_name_source(const struct call *call, struct kernel_request *r)
{
    const struct args *args = &call->args;
    r->file = kernel_run_find_source(call, args->words[0]);
    r->name = args_text(args, "name", NULL);
    r->block_is_guessed = !args_has(args, "block");
    while (args_nth(args, "define", r->define_count)) r->define_count++;
    while (args_nth(args, "include", r->folder_count)) r->folder_count++;
    for (uint32_t i = 0; i < r->define_count; i++) r->defines[i] = args_nth(args, "define", i);
    if (args_has(args, "native")) r->defines[r->define_count++] = KERNEL_NATIVE_MACRO;
    for (uint32_t i = 0; i < r->folder_count; i++) r->folders[i] = args_nth(args, "include", i);
}

// Quoted for a shell, if it needs that.
static void write_word(FILE *to, const char *flag, const char *word)
{
    const bool is_plain = !word[strcspn(word, " \t\n'\"\\<>|&;()$`*?[]{}#~!")];
    fprintf(to, " %s%s", flag, is_plain ? "" : "'");
    for (; *word; word++) fprintf(to, *word == '\'' ? "'\\''" : "%c", *word);
    fputs(is_plain ? "" : "'", to);
}

static void write_command(FILE *to, const struct kernel_request *r, const struct kernel_entry *entry,
                          const struct kernel_signature *s, bool needs_name)
{
    static const char *const grids[] = {"N", "WIDTHxHEIGHT", "WIDTHxHEIGHTxDEPTH"};
    fputs("mycel kernel run", to);
    write_word(to, "", r->file);
    if (needs_name) write_word(to, "--name ", entry->name);
    for (uint32_t i = 0; i < r->define_count; i++) write_word(to, "-D ", r->defines[i]);
    for (uint32_t i = 0; i < r->folder_count; i++) write_word(to, "-I ", r->folders[i]);
    fprintf(to, " --over %s --block %u", grids[entry->grid_axes - 1], r->block_x);
    if (r->block_y > 1 || r->block_z > 1) fprintf(to, "x%u", r->block_y);
    if (r->block_z > 1) fprintf(to, "x%u", r->block_z);
    if (entry->has_dynamic_memory) fputs(" --shared BYTES", to);
    for (uint32_t i = 0; i < s->count; i++) {
        char word[KERNEL_WHY_SIZE];
        kernel_argument_proposal(s, &r->usage, i, word, sizeof word);
        if (!s->parameters[i].has_default && (int)i != kernel_printed_parameter(s)) fprintf(to, " %s", word);
    }
}

// The command proposes each __constant__ to which the host code copies. If one can't be an argument, as with a pointer
// in it, they keep their first values.
static bool compile_for_listing(struct kernel_request *r)
{
    r->given = NULL;
    if (!kernel_compile(r)) return true;
    r->given = "";
    return r->has_setters && !kernel_compile(r);
}

// The row of one kernel. `needs_nothing`: it can be checked without arguments.
static json_t *describe_kernel(struct kernel_request *r, const struct kernel_entry *entry, bool needs_name,
                               bool has_block, bool *needs_nothing)
{
    static const uint32_t usual[][3] = {{DEFAULT_KERNEL_BLOCK, 1, 1}, {16, 16, 1}, {8, 8, 4}};
    static struct kernel_bundle bundle;
    const uint32_t *block = entry->block[0] ? entry->block : usual[entry->block_axes - 1];
    char *command = NULL;
    size_t size;
    r->name = entry->name;
    r->block_x = block[0];
    r->block_y = block[1];
    r->block_z = block[2];
    r->rows = entry->grid_axes > 1;
    r->shared = entry->has_dynamic_memory ? PROBED_SHARED : 0;
    const bool compiles = compile_for_listing(r) && !kernel_bundle_read(&bundle, r->bundle);
    FILE *to = compiles ? open_memstream(&command, &size) : NULL;
    if (to) write_command(to, r, entry, &bundle.signature, needs_name);
    if (to) fclose(to);
    *needs_nothing = !compiles || ((!entry->is_launched || has_block) && !entry->has_dynamic_memory);
    for (uint32_t i = 0; compiles && i < bundle.signature.count; i++)
        *needs_nothing &= bundle.signature.parameters[i].has_default;
    r->log[strcspn(r->log, "\n")] = 0;
    json_t *row = json_pack("{s:o,s:o,s:i,s:b,s:o,s:o}", "name", output_text(entry->name), "file",
                            output_text(entry->file), "line", (int)entry->line, "block_is_guessed", !entry->block[0],
                            "command", output_text(command), "refusal", output_text(compiles ? NULL : r->log));
    free(command);
    free((void *)(uintptr_t)r->bundle.data);
    r->bundle = (struct slice){0};
    return row;
}

static void print_kernels(const json_t *rows)
{
    char text[KERNEL_LOG_SIZE];
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *command = field_text(row, "command", NULL);
        snprintf(text, sizeof text, "%s%s, %s:%.0f%s\n  %s", i ? "\n" : "", field_text(row, "name", ""),
                 field_text(row, "file", ""), field_number(row, "line", 0),
                 !command                              ? ", doesn't compile"
                 : field_true(row, "block_is_guessed") ? "; its block is a guess"
                                                       : "",
                 command ? command : field_text(row, "refusal", ""));
        output_safe(text);
        puts(text);
    }
}

bool kernel_run_list(struct call *call)
{
    static struct kernel_inventory inventory;
    static struct kernel_request r;
    const struct args *args = &call->args;
    if (args->word_count > 1 || args_has(args, "over") || args_has(args, "grid") || args_has(args, "shared"))
        return false;
    r = (struct kernel_request){0};
    kernel_run_name_source(call, &r);
    const bool has_block = !r.block_is_guessed;
    r.block_is_guessed = false;
    // The check itself reports what is wrong with the file, or with its only kernel.
    const int fd = open(r.file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const bool is_read =
        !toolchain_read(fd, KERNEL_SOURCE_MAX, &r.source) && r.source.size && !kernel_inventory_read(&inventory, &r);
    if (fd >= 0) close(fd);
    const bool is_named = r.name, has_instance = r.name && strchr(r.name, '<');
    bool needs_nothing = true;
    json_t *rows = json_array();
    for (uint32_t i = 0; is_read && i < inventory.count; i++) {
        const struct kernel_entry *entry = &inventory.entries[i];
        const bool needs_name = is_named || inventory.count > 1 || strchr(entry->name, '<');
        json_array_append_new(rows, describe_kernel(&r, entry, needs_name, has_block, &needs_nothing));
    }
    free((void *)(uintptr_t)r.source.data);
    const bool is_guessed_instance = is_read && !has_instance && strchr(inventory.entries[0].name, '<');
    const bool lists = is_read && (inventory.count > 1 || !needs_nothing || is_guessed_instance);
    if (lists && call->out.json) output_json(json_pack("{s:O}", "kernels", rows));
    if (lists && !call->out.json) print_kernels(rows);
    json_decref(rows);
    return lists;
}

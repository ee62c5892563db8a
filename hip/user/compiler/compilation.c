#include "hip/user/compiler/compilation.h"

#include <string.h>

#include "hip/user/analysis/budget.h"
#include "hip/user/analysis/lockstep.h"
#include "hip/user/analysis/steady_loops.h"
#include "hip/user/analysis/waiting.h"
#include "hip/user/compiler/advice.h"
#include "hip/user/compiler/defaults.h"
#include "hip/user/formats/cache.h"
#include "hip/user/vectoriser/lanes_width.h"

// Cached with the signature, and followed by the module if there is one.
struct findings {
    struct kernel_needs needs;
    struct kernel_usage usage;
    enum excerpt_reach reach;
};

bool kernel_request_defines(const struct kernel_request *r, const char *macro)
{
    for (uint32_t i = 0; i < r->define_count; i++)
        if (ir_starts(r->defines[i], macro) && strchr("=", r->defines[i][strlen(macro)])) return true;
    return false;
}

unsigned kernel_request_native(const struct kernel_request *r)
{
    if (module_is(r->source)) return module_native_bits((const char *)r->source.data);
    return kernel_request_defines(r, KERNEL_NATIVE_MACRO) ? MODULE_IS_NATIVE : 0;
}

// The arguments' names choose among the variables to which the host code copies. Most files have none, and so have one
// key for all launches.
static void hash_given_variables(struct hash_state *state, const struct compilation *c)
{
    const char *given = c->request->given, *overwritten = c->source.overwritten;
    if (!*overwritten) return;
    hash_add(state, &(bool){given}, sizeof(bool));
    for (size_t size; given && *(given += strspn(given, " ")); given += size) {
        char name[KERNEL_NAME_SIZE];
        size = strcspn(given, " ");  // not LLVM's text
        snprintf(name, sizeof name, "%.*s", (int)size, given);
        if (ir_among(name, overwritten)) hash_add(state, name, strlen(name) + 1);
    }
}

struct core_hash compilation_key(const struct compilation *c, const char *what)
{
    const struct kernel_request *r = c->request;
    struct hash_state state;
    char head[256];
    // At most a GPU's image of a module depends on the size of dynamic memory, and has it in `what`.
    const uint32_t shared = c->module.data || module_is(r->source) ? 0 : r->shared;
    const int size =
        snprintf(head, sizeof head, "%s %.64s %u %u %u %u %u %d %u %d %d", what, c->source.name, r->block_x, r->block_y,
                 r->block_index_y, r->block_index_z, block_depth(r), r->rows, shared,
                 kernel_request_defines(r, "MYCEL_ROUNDED_SUMS"), kernel_request_defines(r, "MYCEL_FLOAT_MATH"));
    hash_begin(&state);
    hash_add(&state, c->tools.identity.bytes, CORE_HASH_SIZE);
    hash_add(&state, head, (size_t)size + 1);
    hash_add(&state, c->source.hash.bytes, CORE_HASH_SIZE);
    hash_add(&state, &(bool){takes_any_block(r)}, sizeof(bool));
    hash_add(&state, &(unsigned){kernel_request_native(r)}, sizeof(unsigned));
    hash_add(&state, &(bool){translates_addresses(r) && kernel_request_defines(r, "MYCEL_ZONES")}, sizeof(bool));
    hash_given_variables(&state, c);
    return hash_end(&state);
}

static void write_cut_launch(const struct compilation *c, FILE *to)
{
    const struct kernel_signature *s = &c->bundle.signature;
    fputs("MYCEL_SOURCE_BEGIN\n#define MYCEL_FILE ", to);
    kernel_source_quote(to, c->request->file);
    fputs(c->source.texts[c->reach], to);
    if (!s->name[0]) fputs("auto *mycel_chosen = &MYCEL_KERNEL;\n", to);
    fputs("#define MYCEL_LAUNCH MYCEL_KERNEL(", to);
    for (uint32_t i = 0; i < s->count && !s->parameters[i].symbol; i++)
        fprintf(to, "%sMYCEL_ARGUMENT(%u)", i ? ", " : "", i);
    fputs(")\n", to);
}

// Threads may pass values to each other through memory.
static bool may_exchange(const struct kernel_usage *u)
{
    bool exchanges = u->shared || u->far_changes;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) exchanges |= u->changes[i] && u->read >> i & 1;
    return exchanges;
}

// The text for the compiler; with the entry once the signature is known.
enum core_err compilation_write_text(struct compilation *c)
{
    const struct kernel_request *r = c->request;
    const struct kernel_signature *s = &c->bundle.signature;
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    if (!to) return CORE_ERR_NO_MEMORY;
    if (c->needs.shuffles || c->needs.lockstep) fputs("#define MYCEL_PLACES\n", to);
    fprintf(to, "#define MYCEL_INDEX_Y %u\n#define MYCEL_INDEX_Z %u\n", r->block_index_y, r->block_index_z);
    fprintf(to, "#define MYCEL_BLOCK_Z %u\n#define MYCEL_ROWS %d\n#define MYCEL_SHARED %u\n", block_depth(r), r->rows,
            c->module.data ? 0 : r->shared);
    if (sizes_at_launch(r)) fputs("#define MYCEL_SIZED_AT_LAUNCH\n", to);
    fprintf(to, "#define MYCEL_TABLED %uu\n", c->bundle.tabled);
    if (kernel_request_defines(r, "MYCEL_FLOAT_MATH")) fputs("#define MYCEL_FLOAT_MATH\n", to);
    if (c->module.data) fputs("#define MYCEL_MODULE\n", to);
    if (c->module.data && kernel_request_native(r)) fputs("#define MYCEL_NATIVE\n", to);
    if (kernel_request_native(r) & MODULE_FLUSHES) fputs("#define MYCEL_FLUSHES\n", to);
    if (c->module.data && whole_needs_only_threads(c->module)) fputs("#define MYCEL_ONLY_THREADS\n", to);
    if (c->needs.divides_wide) fputs("#define MYCEL_DIVIDES_WIDE\n", to);
    if (c->needs.polls) fprintf(to, "#define MYCEL_STEADY %d\n", c->needs.is_steady);
    if (module_is(r->source)) fputs("#define MYCEL_CUDA_GRID\n", to);
    if (takes_any_block(r)) fputs("#define MYCEL_ANY_BLOCK\n", to);
    fprintf(to, "#define MYCEL_EXCHANGES %d\n", module_is(r->source) && may_exchange(&r->usage));
    const bool has_volatile =
        c->module.data ? ir_has_word((const char *)c->module.data, "volatile") : c->needs.lockstep;
    if (has_volatile || r->usage.uses_old_values || r->usage.fences) fputs("#define MYCEL_MAY_SIGNAL\n", to);
    if (c->needs.expects_waves || c->source.is_hip) fputs("#define MYCEL_EXPECTS_WAVES\n", to);
    if (takes_boxes(c)) fputs("#define MYCEL_BOXES\n", to);
    fputs(r->usage.has_running_sums ? "#define MYCEL_RUNNING_SUMS\n" : "#define MYCEL_EXACT_SUMS\n", to);
    kernel_shared_sums_write(to, &c->needs.shared_sums, r->shared);
    if (has_warps_abreast(c)) fputs("#define MYCEL_WARPS_ABREAST\n", to);
    if (module_is(r->source) && kernel_usage_locks(&r->usage)) fputs("#define MYCEL_LOCKS\n", to);
    if (c->needs.symbols[0]) fprintf(to, "#define MYCEL_SYMBOLS %s\n", c->needs.symbols);
    fprintf(to, "#define MYCEL_BLOCK_X %u\n#define MYCEL_BLOCK_Y %u\n#include <mycel_runtime.h>\n", r->block_x,
            r->block_y);
    if (c->module.data)
        whole_write_launch(to, c->module, s);
    else
        write_cut_launch(c, to);
    if (s->name[0]) fprintf(to, "%s#include <mycel_entry.h>\n", waits(&c->needs) ? "#define MYCEL_FIBERS\n" : "");
    const bool failed = fclose(to);
    release(&c->text);
    c->text = (struct slice){(const uint8_t *)text, size};
    return failed ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

// ---- a whole file's module ----

static const struct {
    const char *job, *target, *linking;
} module_forms[] = {
    [KERNEL_CPU] = {"cpu", "x86_64-linux-gnu", "-Xclang -mlink-builtin-bitcode -Xclang @cpu"},
    [KERNEL_NVIDIA] = {"nvidia", "nvptx64-nvidia-cuda", "-Xclang -mlink-builtin-bitcode -Xclang @nvidia"},
    [KERNEL_AMD] = {"amd", "amdgcn-amd-amdhsa", "-Xclang -mlink-builtin-bitcode -Xclang @amd"},
};

// Clang links only bitcode. Its functions are inlined here, before any is optimised: otherwise the structs that they
// pass may stay whole values, which the vectoriser doesn't know.
enum core_err compilation_place_module(struct compilation *c, enum kernel_vendor vendor)
{
    struct slice text = {0}, bitcode = {0};
    char flags[FLAGS_SIZE];
    if (!c->module.data || c->borrows_bitcode || c->placed >> vendor & 1) return CORE_ERR_OK;
    snprintf(flags, sizeof flags, "-x ir --target=%s -nogpulib -w -O0 -c -emit-llvm", module_forms[vendor].target);
    enum core_err err = module_place(c->module, vendor, dynamic_size_for_gpus(c->request), c->request->traced, &text);
    if (!err)
        err =
            toolchain_run(&c->tools, TOOLCHAIN_CLANG, module_forms[vendor].job, flags, text, &bitcode, c->request->log);
    c->placed |= (uint32_t)!err << vendor;
    release(&text);
    release(&bitcode);
    return err;
}

const char *compilation_linking(const struct compilation *c, enum kernel_vendor vendor)
{
    if (!c->module.data) return "";
    const bool has_own_bitcode = c->tools.job_prefix[0] && !c->borrows_bitcode;
    return has_own_bitcode ? "-Xclang -mlink-builtin-bitcode -Xclang @" TRACED_JOBS "cpu"
                           : module_forms[vendor].linking;
}

// ---- the signature; as it is cached: a bundle without images, whose source is the struct findings ----

static enum core_err probe_source(struct compilation *c, const char *action, struct slice *output)
{
    char flags[FLAGS_SIZE];
    snprintf(flags, sizeof flags, "-x c++ --target=x86_64-linux-gnu %s -DMYCEL_PROBE %s", language_flags, action);
    return toolchain_run(&c->tools, TOOLCHAIN_CLANG, "signature", flags, c->text, output, c->request->log);
}

// Parameters that atomics change may be totals, which a launch of several parts takes from tables.
static void prove_reach(struct compilation *c, struct slice module)
{
    const struct kernel_request *r = c->request;
    const uint32_t count = c->bundle.signature.count;
    reach_program_compile(&c->program, module, &r->usage, (uint32_t[]){r->block_x, r->block_y, block_depth(r)});
    c->bundle.reach = (struct slice){c->program.bytes, c->program.size};
    c->bundle.tabled = 0;
    for (uint32_t i = 0; i < count && count <= KERNEL_VALUE_PARTS && c->program.size && !module_is(r->source); i++)
        c->bundle.tabled |= (uint32_t)(kernel_usage_total(&r->usage, i) != NULL) << i;
}

// A warp whose threads may wait for each other in loops can't meet at each step (device/fibers.inc).
static void find_lockstep(struct compilation *c, struct slice module)
{
    if (!module_is(c->request->source)) return;
    const struct kernel_lockstep found = kernel_lockstep_find(module);
    if (c->needs.polls) {
        c->needs.fences_volatiles = !c->needs.lockstep && (found.at_stores || found.at_loads);
        return;
    }
    c->needs.steps_at_loads = found.at_loads;
    c->needs.lockstep |= c->request->usage.fences || found.at_stores || found.at_loads;
}

static enum core_err refuse_unknown_targets(const struct compilation *c)
{
    struct kernel_request *r = c->request;
    const char *place = module_indirect_call((const char *)c->module.data);
    if (!place || !r->usage.keeps_calls) return CORE_ERR_OK;
    snprintf(r->log, sizeof r->log,
             "%.*s: error: pointers to functions aren't offered where the compiler can't find their target, as in "
             "kernel %s",
             (int)ir_span(place, "\n"), place, c->bundle.signature.name);
    return CORE_ERR_USAGE;
}

static bool divides_wide_numbers(const char *module)
{
    static const char *const divisions[] = {"udiv i128", "urem i128", "sdiv i128", "srem i128"};
    for (size_t i = 0; i < sizeof divisions / sizeof *divisions; i++)
        if (ir_find(module, divisions[i])) return true;
    return false;
}

static enum core_err compile_usage(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct slice module = {0};
    char flags[FLAGS_SIZE];
    snprintf(flags, sizeof flags,
             "-x c++ --target=x86_64-linux-gnu %s %s %s -DMYCEL_USAGE -O1 -funroll-loops -mllvm -unroll-runtime=false "
             "-mllvm -unroll-allow-partial=false -fdiscard-value-names -S -emit-llvm",
             language_flags, inline_all, compilation_linking(c, KERNEL_CPU));
    enum core_err err = compilation_write_text(c);
    if (!err) err = compilation_place_module(c, KERNEL_CPU);
    if (!err) err = toolchain_run(&c->tools, TOOLCHAIN_CLANG, "usage", flags, c->text, &module, r->log);
    if (!err) err = kernel_usage_read(&r->usage, module, r->block_x * r->block_y * block_depth(r));
    const bool rounds_sums = kernel_request_defines(r, "MYCEL_ROUNDED_SUMS");
    if (!err && module_is(r->source))
        whole_settle_atomics(&c->bundle.signature, &r->usage, rounds_sums);
    else if (!err && rounds_sums && c->module.data && kernel_request_native(r))
        whole_add_in_place(&r->usage);
    if (!err) c->needs.polls = r->usage.may_wait = module_is(r->source) && kernel_may_wait(module);
    if (!err) c->needs.is_steady = c->needs.polls && !r->usage.keeps_calls && kernel_loops_are_steady(module);
    if (!err) find_lockstep(c, module);
    if (!err && !takes_any_block(r)) prove_reach(c, module);
    if (!err) c->needs.is_large = kernel_exceeds_budget(module);
    if (!err) c->needs.divides = ir_has_word((const char *)module.data, "udiv sdiv fdiv urem srem frem");
    if (!err) c->needs.divides_wide = divides_wide_numbers((const char *)module.data);
    if (!err) c->needs.clang = (uint8_t)ir_clang_version((const char *)module.data);
    if (!err && r->usage.has_running_sums && r->usage.adds_reals_locally && !r->usage.keeps_calls)
        c->needs.shared_sums = kernel_shared_sums_find(module, c->module);
    if (!err && c->needs.clang >= 15) c->needs.crowding = kernel_lanes_crowding(module);
    release(&module);
    if (err || module_is(r->source)) return err ? err : refuse_unknown_targets(c);
    if (r->usage.adds_reals_locally && !r->usage.has_running_sums)
        snprintf(r->log, sizeof r->log,
                 "%s:%u: error: atomicAdd on floats in shared memory depends on the threads' order: add to a float * "
                 "that is bound to fsum:N, or use integers",
                 r->file, r->usage.adds_reals_line);
    else if (r->usage.shows_order || r->usage.fences)
        snprintf(r->log, sizeof r->log,
                 "%s: error: the kernel shows the order of threads, by a fence, a swap or an "
                 "atomic's old value: only 'mycel cc' offers that",
                 r->file);
    return r->log[0] ? CORE_ERR_USAGE : CORE_ERR_OK;
}

static enum core_err compile_cut_signature(struct compilation *c, enum excerpt_reach reach)
{
    struct kernel_request *r = c->request;
    struct kernel_signature *s = &c->bundle.signature;
    const struct kernel_probe probe = {
        .file = r->file, .overwritten = c->source.overwritten, .given = r->given, .signature = s, .needs = &c->needs};
    struct slice module = {0}, printed = {0};
    char action[KERNEL_NAME_SIZE + 80];
    *s = (struct kernel_signature){0};
    c->needs = (struct kernel_needs){0};
    c->reach = reach;
    r->log[0] = 0;
    enum core_err err = compilation_write_text(c);
    if (!err) err = probe_source(c, "-O0 -g -fstandalone-debug -S -emit-llvm", &module);
    if (!err) err = kernel_signature_read(probe, module, c->source.name, r->log);
    if (!err) c->needs.pairs = ir_find((const char *)module.data, float_pair);
    snprintf(action, sizeof action, "-fsyntax-only -Xclang -ast-print -Xclang -ast-dump-filter -Xclang %s", s->name);
    if (!err && c->source.has_defaults) err = probe_source(c, action, &printed);
    if (!err && c->source.has_defaults) kernel_defaults_read(s, c->source.kernel, (const char *)printed.data);
    if (!err) err = compile_usage(c);
    release(&module);
    release(&printed);
    return err;
}

// As in HIP, a function without __device__ is the host's, and takes no call that a device's function would. Only if
// the kernel doesn't compile without such functions does it get them. `whole_log`: why the file doesn't compile whole.
static enum core_err choose_reach(struct compilation *c, const char *whole_log)
{
    char *log = c->request->log, first[KERNEL_LOG_SIZE];
    const struct advice_facts facts = {c->source.hosts, c->source.missing, whole_log};
    enum core_err err = compile_cut_signature(c, EXCERPT_DEVICE);
    if (err != CORE_ERR_USAGE) return err;
    const bool calls_host = advice_give(log, &facts);
    if (!*c->source.texts[EXCERPT_ALL]) return err;
    memcpy(first, log, sizeof first);
    err = compile_cut_signature(c, EXCERPT_ALL);
    if (err == CORE_ERR_USAGE && calls_host) (void)advice_give(log, &facts);
    if (err == CORE_ERR_USAGE && !calls_host) memcpy(log, first, sizeof first);
    return err;
}

static enum core_err compile_whole_or_cut(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct kernel_signature *s = &c->bundle.signature;
    char whole_log[KERNEL_LOG_SIZE] = "";
    enum core_err err;
    if (module_is(r->source)) {
        c->module =
            (struct slice){(const uint8_t *)strndup((const char *)r->source.data, r->source.size), r->source.size};
        err = c->module.data ? whole_read_module(c->module, s, &c->needs, r->log) : CORE_ERR_NO_MEMORY;
    } else {
        const bool may_compile = !r->cut && !*c->source.missing;
        err = may_compile ? whole_compile(&c->tools, &c->source, s, &c->needs, &c->module, r->log) : CORE_ERR_USAGE;
    }
    if (!err) err = compile_usage(c);
    if (err == CORE_ERR_USAGE && !module_is(r->source)) {
        memcpy(whole_log, r->log, sizeof whole_log);
        release(&c->module);
        err = choose_reach(c, whole_log);
    }
    return err;
}

static enum core_err compile_signature(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct kernel_signature *s = &c->bundle.signature;
    enum core_err err = toolchain_prepare(&c->tools, r->log);
    if (err) return err;
    err = c->source.prefers_cut ? compile_cut_signature(c, EXCERPT_DEVICE) : CORE_ERR_USAGE;
    if (err == CORE_ERR_USAGE) {
        r->log[0] = 0;
        err = compile_whole_or_cut(c);
    }
    s->block_x = r->block_x;
    s->block_y = r->block_y;
    s->block_z = r->block_z > 1 ? r->block_z : 0;
    s->rows = r->rows;
    return err;
}

static enum core_err cache_signature(struct compilation *c, const struct core_hash *key)
{
    const struct findings found = {c->needs, c->request->usage, c->reach};
    uint8_t *both = malloc(sizeof found + c->module.size);
    struct slice bytes = {0};
    if (!both) return CORE_ERR_NO_MEMORY;
    memcpy(both, &found, sizeof found);
    if (c->module.data) memcpy(both + sizeof found, c->module.data, c->module.size);
    c->bundle.source = (struct slice){both, sizeof found + c->module.size};
    const enum core_err err = kernel_bundle_write(&c->bundle, &bytes);
    if (!err) kernel_cache_put(key, bytes);
    release(&bytes);
    free(both);
    return err;
}

static enum core_err take_findings(struct compilation *c)
{
    struct findings found;
    const size_t size = c->bundle.source.size - sizeof found;
    memcpy(&found, c->bundle.source.data, sizeof found);
    c->needs = found.needs;
    c->reach = found.reach;
    c->request->usage = found.usage;
    if (c->bundle.reach.size)
        c->bundle.reach.data = memcpy(c->program.bytes, c->bundle.reach.data, c->bundle.reach.size);
    if (size)
        c->module = (struct slice){(uint8_t *)strndup((const char *)c->bundle.source.data + sizeof found, size), size};
    return size && !c->module.data ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

// The signature depends on the whole file, and the images only on what the kernel reaches.
enum core_err compilation_find_signature(struct compilation *c)
{
    struct kernel_request *r = c->request;
    const struct core_hash cut = c->source.hash;
    c->source.hash = c->source.files;
    const struct core_hash key = compilation_key(c, r->cut ? "cut signature" : "signature");
    struct slice bytes = {0};
    enum core_err err;
    if (kernel_cache_get(&key, &bytes) && !kernel_bundle_read(&c->bundle, bytes) &&
        c->bundle.source.size >= sizeof(struct findings) && c->bundle.reach.size <= sizeof c->program.bytes) {
        err = take_findings(c);
    } else {
        c->bundle = (struct kernel_bundle){0};
        err = compile_signature(c);
        if (!err && (module_is(r->source) || kernel_source_is_current(&c->source, &c->tools)))
            err = cache_signature(c, &key);
    }
    release(&bytes);
    memcpy(r->unset, c->needs.unset, sizeof r->unset);
    r->is_whole = c->module.data;
    r->is_large = c->needs.is_large || kernel_request_defines(r, KERNEL_LARGE_MACRO);
    r->keeps_step = c->needs.lockstep;
    c->source.hash = r->is_whole ? hash_bytes(c->module.data, c->module.size) : cut;
    c->bundle.source = module_is(r->source) ? (struct slice){r->source.data, strlen(MODULE_START)} : r->source;
    return err;
}

// ---- targets ----

// Before 19, Clang lacks the targets of AMD's families, and before 17 its sqrt isn't rounded correctly there.
void compilation_drop_lacking_targets(const struct compilation *c)
{
    struct kernel_request *r = c->request;
    const uint32_t hopper = 1u << kernel_target_find("sm_90");  // came with Clang 16; its cards take sm_80, too
    if (c->needs.clang < 16 && r->targets & hopper)
        r->targets = (r->targets ^ hopper) | 1u << kernel_target_find("sm_80");
    uint32_t lacking = c->needs.clang < 20 ? r->targets & 1u << kernel_target_find("gfx9-4-generic") : 0;
    if (c->needs.clang < 19) lacking = r->targets & kernel_targets_of(KERNEL_AMD);
    r->targets &= ~lacking;
    if (lacking)
        snprintf(r->lacking, sizeof r->lacking,
                 "Clang %d can't compile for %s; " TOOLCHAIN_INSTALL " gives a newer one", c->needs.clang,
                 c->needs.clang < 19 ? "AMD's GPUs" : "AMD's MI350");
}

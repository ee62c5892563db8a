// Steps, each of them a run of Clang or its linker:
//
//   source      the file to the text of one kernel (source.h), which all other steps take
//   signature   the source without optimisation, to LLVM's text (signature.h); its declaration, for the defaults
//   usage       source and entry to LLVM's text (usage.h)
//   NVIDIA      source and entry to PTX
//   AMD, plain  source and entry to an object; link
//   vectorised  source and entry to LLVM's text; rewrite (lanes.h); to an object; link. If any of it fails: plain
//
// If threads wait for each other, source and entry first become unoptimised LLVM text, which gets marks (marks.h).
#include "hip/user/compile.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/advice.h"
#include "hip/user/cache.h"
#include "hip/user/lanes.h"
#include "hip/user/marks.h"
#include "hip/user/races.h"
#include "hip/user/reach_program.h"
#include "hip/user/signature.h"
#include "hip/user/source.h"

enum { FLAGS_SIZE = 1536 };

static const char language_flags[] = TOOLCHAIN_LANGUAGE;
static const char gpu_flags[] = "--cuda-device-only -nogpuinc -fuse-cuid=none";
static const char cpu_flags[] = "-O3 -fPIC -fvisibility=hidden -fno-stack-protector -fno-asynchronous-unwind-tables";
static const char float_pair[] = "<2 x float>";
static const char inline_all[] = "-mllvm -inline-threshold=1000000";

// By the rows of kernel_targets.
static const struct {
    const char *flags;
    uint32_t lanes;  // threads that run at once, unless the kernel shuffles; 0: it isn't vectorised
} cpu_targets[] = {
    {"--target=x86_64-linux-gnu -mno-red-zone", 0},
    {"--target=x86_64-linux-gnu -mno-red-zone -mavx2 -mfma -mtune=skylake", 16},
    {"--target=x86_64-linux-gnu -mno-red-zone -mavx512f -mavx512bw -mavx512dq -mavx512vl -mavx512cd -mfma "
     "-mtune=icelake-server -mprefer-vector-width=512",
     32},
    {"--target=aarch64-linux-gnu", 16},
};

// An image as it is cached: u8 is vectorised | why it isn't, with a NUL | code
struct compiled {
    struct slice bytes;
    enum core_err err;
    char log[KERNEL_LOG_SIZE];
};

// Cached with the signature.
struct findings {
    struct kernel_needs needs;
    struct kernel_usage usage;
    enum excerpt_reach reach;
};

struct compilation {
    struct kernel_request *request;
    struct toolchain tools;
    struct kernel_bundle bundle;
    struct kernel_needs needs;
    struct reach_program program;  // of the bundle's `reach`
    struct kernel_source source;
    enum excerpt_reach reach;  // of the text that compiles
    struct slice text;         // the source, between the runtime and the entry
    struct compiled images[KERNEL_TARGETS];
    _Atomic uint32_t next_row;
};

static void release(struct slice *bytes)
{
    free((void *)(uintptr_t)bytes->data);
    *bytes = (struct slice){0};
}

static uint32_t block_depth(const struct kernel_request *r)
{
    return r->block_z ? r->block_z : 1;
}

static struct core_hash key_of(const struct compilation *c, const char *what)
{
    const struct kernel_request *r = c->request;
    struct hash_state state;
    char head[256];
    const int size = snprintf(head, sizeof head, "%s %.64s %u %u %u %u %u %d %u", what, c->source.name, r->block_x,
                              r->block_y, r->block_index_y, r->block_index_z, block_depth(r), r->rows, r->shared);
    hash_begin(&state);
    hash_add(&state, c->tools.identity.bytes, CORE_HASH_SIZE);
    hash_add(&state, head, (size_t)size + 1);
    hash_add(&state, c->source.hash.bytes, CORE_HASH_SIZE);
    return hash_end(&state);
}

static bool waits(const struct kernel_needs *needs)
{
    return needs->barriers || needs->shuffles || needs->lockstep;
}

// The text for the compiler; with the entry once the signature is known.
static enum core_err write_text(struct compilation *c)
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
            r->shared);
    fprintf(to, "#define MYCEL_TABLED %uu\n", c->bundle.tabled);
    if (c->needs.symbols[0]) fprintf(to, "#define MYCEL_SYMBOLS %s\n", c->needs.symbols);
    fprintf(to, "#define MYCEL_BLOCK_X %u\n#define MYCEL_BLOCK_Y %u\n#include <mycel_runtime.h>\n", r->block_x,
            r->block_y);
    fputs("MYCEL_SOURCE_BEGIN\n#define MYCEL_FILE ", to);
    kernel_source_quote(to, r->file);
    fputs(c->source.texts[c->reach], to);
    if (!s->name[0]) fputs("auto *mycel_chosen = &MYCEL_KERNEL;\n", to);
    if (s->name[0]) {
        fprintf(to, "%s#define MYCEL_LAUNCH MYCEL_KERNEL(", waits(&c->needs) ? "#define MYCEL_FIBERS\n" : "");
        for (uint32_t i = 0; i < s->count && !s->parameters[i].symbol; i++)
            fprintf(to, "%sMYCEL_ARGUMENT(%u)", i ? ", " : "", i);
        fputs(")\n#include <mycel_entry.h>\n", to);
    }
    const bool failed = fclose(to);
    release(&c->text);
    c->text = (struct slice){(const uint8_t *)text, size};
    return failed ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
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
    for (uint32_t i = 0; i < count && count <= KERNEL_VALUE_PARTS && c->program.size; i++)
        c->bundle.tabled |= (uint32_t)(kernel_usage_total(&r->usage, i) != NULL) << i;
}

static enum core_err compile_usage(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct slice module = {0};
    char flags[FLAGS_SIZE];
    snprintf(flags, sizeof flags,
             "-x c++ --target=x86_64-linux-gnu %s %s -DMYCEL_USAGE -O1 -funroll-loops -mllvm -unroll-runtime=false "
             "-mllvm -unroll-allow-partial=false -fdiscard-value-names -S -emit-llvm",
             language_flags, inline_all);
    enum core_err err = write_text(c);
    if (!err) err = toolchain_run(&c->tools, TOOLCHAIN_CLANG, "usage", flags, c->text, &module, r->log);
    if (!err) err = kernel_usage_read(&r->usage, module, r->block_x * r->block_y * block_depth(r));
    if (!err) prove_reach(c, module);
    release(&module);
    if (err || !r->usage.adds_reals_locally) return err;
    snprintf(r->log, sizeof r->log,
             "%s:%u: error: atomicAdd on floats in shared memory depends on the threads' order: add to a float * that "
             "is bound to fsum:N, or use integers",
             r->file, r->usage.adds_reals_line);
    return CORE_ERR_USAGE;
}

static enum core_err compile_signature(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct kernel_signature *s = &c->bundle.signature;
    struct slice module = {0}, printed = {0};
    char action[KERNEL_NAME_SIZE + 80];
    enum core_err err = toolchain_prepare(&c->tools, r->log);
    if (!err) err = write_text(c);
    if (!err) err = probe_source(c, "-O0 -g -fstandalone-debug -S -emit-llvm", &module);
    if (!err) err = kernel_signature_read(s, &c->needs, module, r->file, c->source.name, r->log);
    if (!err) c->needs.pairs = strstr((const char *)module.data, float_pair);
    snprintf(action, sizeof action, "-fsyntax-only -Xclang -ast-print -Xclang -ast-dump-filter -Xclang %s", s->name);
    if (!err && c->source.has_defaults) err = probe_source(c, action, &printed);
    if (!err && c->source.has_defaults) kernel_signature_defaults(s, (const char *)printed.data);
    if (!err) err = compile_usage(c);
    s->block_x = r->block_x;
    s->block_y = r->block_y;
    s->block_z = r->block_z > 1 ? r->block_z : 0;
    s->rows = r->rows;
    release(&module);
    release(&printed);
    return err;
}

// Functions without __device__ may be the kernel's, or host code with the same names, which needn't compile. So the
// first attempt has them, and the second doesn't.
static enum core_err choose_reach(struct compilation *c)
{
    char *log = c->request->log, first[KERNEL_LOG_SIZE];
    const bool has_unmarked = *c->source.texts[EXCERPT_ALL];
    c->reach = has_unmarked ? EXCERPT_ALL : EXCERPT_DEVICE;
    enum core_err err = compile_signature(c);
    if (err != CORE_ERR_USAGE) return err;
    memcpy(first, log, sizeof first);
    if (has_unmarked) {
        c->reach = EXCERPT_DEVICE;
        c->bundle.signature = (struct kernel_signature){0};
        log[0] = 0;
        err = compile_signature(c);
    }
    if (err == CORE_ERR_USAGE && advice_give(log, c->source.hosts, c->source.missing) && has_unmarked) {
        memcpy(log, first, sizeof first);  // the kernel does call one
        (void)advice_give(log, c->source.hosts, c->source.missing);
    }
    return err;
}

static enum core_err find_signature(struct compilation *c)
{
    const struct core_hash key = key_of(c, "signature");
    struct slice bytes = {0};
    struct findings found = {0};
    enum core_err err = CORE_ERR_OK;
    if (kernel_cache_get(&key, &bytes) && !kernel_bundle_read(&c->bundle, bytes) &&
        c->bundle.source.size == sizeof found && c->bundle.reach.size <= sizeof c->program.bytes) {
        if (c->bundle.reach.size)
            c->bundle.reach.data = memcpy(c->program.bytes, c->bundle.reach.data, c->bundle.reach.size);
        memcpy(&found, c->bundle.source.data, sizeof found);
        c->needs = found.needs;
        c->reach = found.reach;
        c->request->usage = found.usage;
    } else {
        release(&bytes);
        c->bundle = (struct kernel_bundle){.source = {(const uint8_t *)&found, sizeof found}};
        err = choose_reach(c);
        found = (struct findings){c->needs, c->request->usage, c->reach};
        if (!err) err = kernel_bundle_write(&c->bundle, &bytes);
        if (!err) kernel_cache_put(&key, bytes);
    }
    release(&bytes);
    c->bundle.source = c->request->source;
    return err;
}

// ---- images ----

// Runs a program on `bytes`, and replaces them by its output.
static enum core_err pass(struct compilation *c, int row, enum toolchain_program program, const char *flags,
                          struct slice *bytes)
{
    struct slice output = {0};
    const enum core_err err = toolchain_run(&c->tools, program, kernel_targets[row].name, flags,
                                            bytes->data ? *bytes : c->text, &output, c->images[row].log);
    release(bytes);
    *bytes = output;
    return err;
}

// Flags for compiling source and entry.
struct recipe {
    const char *source;  // only for the source: its language and target
    const char *module;  // only for LLVM's text: its target
    const char *both;
    const char *output;
    bool marks;
    bool splits_pairs;
};

// x86 passes two floats of a struct as a vector, which the vectoriser doesn't know. Before the optimiser has run, they
// are only loaded, stored and passed, and so may be an array.
static void split_pairs(struct slice module)
{
    for (char *at = (char *)(uintptr_t)module.data; (at = strstr(at, float_pair));)
        memcpy(at, "[2 x float]", sizeof float_pair - 1);
}

static enum core_err compile_text(struct compilation *c, int row, struct recipe r, struct slice *code)
{
    char flags[FLAGS_SIZE];
    const bool is_rewritten = r.marks || r.splits_pairs;
    snprintf(flags, sizeof flags, "%s %s %s -fdiscard-value-names %s%s", r.source, r.both, language_flags,
             r.marks ? "-DMYCEL_MARKS " : "", is_rewritten ? "-Xclang -disable-llvm-passes -S -emit-llvm" : r.output);
    enum core_err err = pass(c, row, TOOLCHAIN_CLANG, flags, code);
    if (err || !is_rewritten) return err;
    if (r.splits_pairs) split_pairs(*code);
    if (r.marks) {
        struct slice unmarked = *code;
        *code = (struct slice){0};
        err = kernel_marks_add(unmarked, c->needs.lockstep, code);
        release(&unmarked);
    }
    snprintf(flags, sizeof flags, "-x ir %s %s %s %s", r.module, r.both, language_flags, r.output);
    return err ? err : pass(c, row, TOOLCHAIN_CLANG, flags, code);
}

static enum core_err compile_nvidia(struct compilation *c, int row, struct slice *code)
{
    char source[FLAGS_SIZE / 4], module[FLAGS_SIZE / 4], both[FLAGS_SIZE / 4];
    snprintf(source, sizeof source, "-x cuda --cuda-gpu-arch=%s %s", kernel_targets[row].name, gpu_flags);
    snprintf(module, sizeof module, "--target=nvptx64-nvidia-cuda -march=%s", kernel_targets[row].name);
    snprintf(both, sizeof both, "-O3 -nogpulib --cuda-path=/nonexistent -Xclang -target-feature -Xclang +ptx63 %s",
             inline_all);
    const enum core_err err =
        compile_text(c, row, (struct recipe){source, module, both, "-S", waits(&c->needs), false}, code);
    if (err) return err;
    code->size++;
    if (!strstr((const char *)code->data, ".func")) return CORE_ERR_OK;
    snprintf(c->images[row].log, KERNEL_LOG_SIZE, "%s: error: a function can't be inlined, which GPUs need",
             c->request->file);
    return CORE_ERR_USAGE;
}

static enum core_err compile_amd(struct compilation *c, int row, struct slice *code)
{
    const char *target = kernel_targets[row].name;
    char source[FLAGS_SIZE / 4], module[FLAGS_SIZE / 4], both[FLAGS_SIZE / 4];
    snprintf(source, sizeof source, "-x hip --offload-arch=%s %s", target, gpu_flags);
    snprintf(module, sizeof module, "--target=amdgcn-amd-amdhsa -mcpu=%s", target);
    snprintf(both, sizeof both, "-O3 -nogpulib -mcode-object-version=%d -mllvm -amdgpu-function-calls=false %s",
             strstr(target, "generic") ? 6 : 5, inline_all);
    const struct recipe r = {source, module, both, "-S -Xclang -emit-obj", waits(&c->needs), false};
    const enum core_err err = compile_text(c, row, r, code);
    return err ? err : pass(c, row, TOOLCHAIN_LINKER, "-shared --no-undefined", code);
}

static enum core_err compile_traced(struct compilation *c, int row, const char *target, struct slice *code)
{
    char flags[FLAGS_SIZE];
    snprintf(flags, sizeof flags, "%s -O1 -fno-vectorize -fno-slp-vectorize", target);
    const bool marks = c->needs.lockstep || c->needs.shuffles;
    enum core_err err =
        compile_text(c, row, (struct recipe){"-x c++", "-w", flags, "-S -emit-llvm", marks, false}, code);
    struct slice module = *code;
    *code = (struct slice){0};
    if (!err) err = kernel_races_instrument(module, code);
    release(&module);
    // The functions' attributes no longer tell what they access, so the optimiser stays away.
    snprintf(flags, sizeof flags, "-x ir %s -O1 -w -ffp-contract=off -Xclang -disable-llvm-passes -c", target);
    return err ? err : pass(c, row, TOOLCHAIN_CLANG, flags, code);
}

// `lanes` 0: the plain build.
static enum core_err compile_cpu(struct compilation *c, int row, uint32_t lanes, struct slice *code)
{
    char target[FLAGS_SIZE / 2], flags[FLAGS_SIZE];
    // An image has no library that would divide numbers of 128 bits.
    snprintf(target, sizeof target, "%s %s%s", cpu_targets[row].flags, cpu_flags,
             c->needs.clang >= 16 ? " -mllvm -expand-div-rem-bits=64 -mllvm -expand-fp-convert-bits=64" : "");
    enum core_err err = CORE_ERR_OK;
    if (lanes && c->needs.clang < 15) {  // its pointers have types
        snprintf(c->images[row].log, KERNEL_LOG_SIZE, "the vectoriser needs Clang 15 or later: run " TOOLCHAIN_INSTALL);
        return CORE_ERR_UNSUPPORTED;
    }
    if (lanes) {
        char source[64];
        snprintf(source, sizeof source, "-x c++ -DMYCEL_LANES=%u -fconvergent-functions", lanes);
        snprintf(flags, sizeof flags,
                 "%s %s -fno-vectorize -fno-slp-vectorize -mllvm -unroll-runtime=false -mllvm "
                 "-unroll-allow-partial=false",
                 target, inline_all);
        const struct recipe one_thread = {source, "-w", flags, "-S -emit-llvm", waits(&c->needs), c->needs.pairs};
        err = compile_text(c, row, one_thread, code);
        struct slice thread = *code;
        *code = (struct slice){0};
        if (!err) err = kernel_lanes_rewrite(thread, lanes, code, c->images[row].log);
        release(&thread);
        snprintf(flags, sizeof flags, "-x ir %s -w -ffp-contract=off -fno-vectorize -fno-slp-vectorize -c", target);
        if (!err) err = pass(c, row, TOOLCHAIN_CLANG, flags, code);
    } else if (c->request->traced && c->needs.clang >= 15) {
        err = compile_traced(c, row, target, code);
    } else {  // each thread waits by itself, whatever became of its loops
        snprintf(flags, sizeof flags, "%s%s", target, c->request->plain ? " -fsanitize=local-bounds" : "");
        const bool marks = c->needs.lockstep || c->needs.shuffles;
        err = compile_text(c, row, (struct recipe){"-x c++", "-w", flags, "-c", marks, false}, code);
    }
    return err ? err : pass(c, row, TOOLCHAIN_LINKER, "-shared -Bsymbolic -s -z norelro -e mycel_kernel", code);
}

static struct core_hash key_of_image(const struct compilation *c, int row)
{
    char what[KERNEL_NAME_SIZE];
    snprintf(what, sizeof what, "%s%s%s", kernel_targets[row].name, c->request->plain ? " plain" : "",
             c->request->traced ? " traced" : "");
    return key_of(c, what);
}

static uint32_t lanes_of(const struct compilation *c, int row)
{
    if (c->needs.shuffles || c->needs.lockstep) return 32;
    // Lanes that lie in two rows of a block would gather.
    return c->request->rows && c->request->block_x % 32 == 16 ? 16 : cpu_targets[row].lanes;
}

static enum core_err compile_image(struct compilation *c, int row)
{
    const enum kernel_vendor vendor = kernel_targets[row].vendor;
    struct compiled *image = &c->images[row];
    struct slice code = {0};
    char scalar[KERNEL_WHY_SIZE] = "";
    bool vectorised = vendor == KERNEL_CPU && cpu_targets[row].lanes && !c->request->plain;
    if (vectorised && compile_cpu(c, row, lanes_of(c, row), &code)) {
        snprintf(scalar, sizeof scalar, "%.*s", (int)strcspn(image->log, "\n"), image->log);
        vectorised = false;
    }
    enum core_err err = vectorised             ? CORE_ERR_OK
                        : vendor == KERNEL_CPU ? compile_cpu(c, row, 0, &code)
                        : vendor == KERNEL_AMD ? compile_amd(c, row, &code)
                                               : compile_nvidia(c, row, &code);
    if (!err && code.size > KERNEL_IMAGE_MAX) {
        snprintf(image->log, KERNEL_LOG_SIZE, "%s: error: more than 16 MiB of code and constants", c->request->file);
        err = CORE_ERR_USAGE;
    }
    const size_t size = 2 + strlen(scalar) + code.size;
    struct writer w = writer_over(err ? NULL : malloc(size), size);
    if (w.data) {
        write_u8(&w, vectorised);
        write_bytes(&w, scalar, strlen(scalar) + 1);
        write_bytes(&w, code.data, code.size);
        image->bytes = (struct slice){w.data, w.size};
        const struct core_hash key = key_of_image(c, row);
        kernel_cache_put(&key, image->bytes);
    }
    release(&code);
    return err || w.data ? err : CORE_ERR_NO_MEMORY;
}

static void *compile_missing(void *context)
{
    struct compilation *c = context;
    for (uint32_t row; (row = c->next_row++) < KERNEL_TARGETS;) {
        if (!(c->request->targets >> row & 1) || c->images[row].bytes.data) continue;
        c->images[row].err = compile_image(c, (int)row);
        if (c->images[row].err) c->next_row = KERNEL_TARGETS;
    }
    return NULL;
}

// Before 19, Clang lacks the targets of AMD's families, and before 17 its sqrt isn't rounded correctly there.
static void drop_lacking_targets(const struct compilation *c)
{
    struct kernel_request *r = c->request;
    const uint32_t lacking = r->targets & (c->needs.clang < 19   ? kernel_targets_of(KERNEL_AMD)
                                           : c->needs.clang < 20 ? 1u << kernel_target_find("gfx9-4-generic")
                                                                 : 0);
    r->targets &= ~lacking;
    if (lacking)
        snprintf(r->lacking, sizeof r->lacking,
                 "Clang %d can't compile for %s; " TOOLCHAIN_INSTALL " gives a newer one", c->needs.clang,
                 c->needs.clang < 19 ? "AMD's GPUs" : "AMD's MI350");
}

static enum core_err find_images(struct compilation *c)
{
    pthread_t threads[KERNEL_TARGETS];
    cpu_set_t cores;
    int missing = 0, started = 0;
    for (int row = 0; row < KERNEL_TARGETS; row++) {
        const struct core_hash key = key_of_image(c, row);
        missing += c->request->targets >> row & 1 && !kernel_cache_get(&key, &c->images[row].bytes);
    }
    if (!missing) return CORE_ERR_OK;
    enum core_err err = toolchain_prepare(&c->tools, c->request->log);
    if (!err) err = write_text(c);
    if (err) return err;
    const int most = sched_getaffinity(0, sizeof cores, &cores) ? 1 : CPU_COUNT(&cores);
    while (started + 1 < missing && started + 1 < most && !pthread_create(&threads[started], NULL, compile_missing, c))
        started++;
    compile_missing(c);
    while (started) pthread_join(threads[--started], NULL);
    for (int row = 0; row < KERNEL_TARGETS && !err; row++) {
        err = c->images[row].err;
        if (err) memcpy(c->request->log, c->images[row].log, KERNEL_LOG_SIZE);
    }
    return err;
}

static enum core_err write_bundle(struct compilation *c)
{
    for (int row = 0; row < KERNEL_TARGETS; row++) {
        const struct slice bytes = c->images[row].bytes;
        if (!bytes.data) continue;
        struct kernel_image *image = &c->bundle.images[c->bundle.image_count++];
        const char *scalar = (const char *)bytes.data + 1;
        const size_t head = 2 + strlen(scalar);
        *image = (struct kernel_image){.vectorised = bytes.data[0], .code = {bytes.data + head, bytes.size - head}};
        snprintf(image->target, sizeof image->target, "%s", kernel_targets[row].name);
        if (*scalar) snprintf(c->request->scalar, KERNEL_WHY_SIZE, "%s", scalar);
    }
    return kernel_bundle_write(&c->bundle, &c->request->bundle);
}

enum core_err kernel_compile(struct kernel_request *r)
{
    r->bundle = (struct slice){0};
    r->log[0] = r->scalar[0] = r->lacking[0] = 0;
    if (!r->block_x || !r->block_y || (uint64_t)r->block_x * r->block_y * block_depth(r) > KERNEL_BLOCK_MAX)
        snprintf(r->log, sizeof r->log, "a block has 1 to %d threads", KERNEL_BLOCK_MAX);
    if (!r->source.size || r->source.size > KERNEL_SOURCE_MAX)
        snprintf(r->log, sizeof r->log, "%s %s", r->file, r->source.size ? "has more than 1 MiB" : "is empty");
    if (r->log[0]) return CORE_ERR_USAGE;
    struct compilation *c = calloc(1, sizeof *c);
    enum core_err err = c ? toolchain_find(&c->tools, r) : CORE_ERR_NO_MEMORY;
    if (c) c->request = r;
    if (!err) err = kernel_source_open(&c->source, &c->tools, r);
    if (!err) snprintf(r->missing, sizeof r->missing, "%s", c->source.missing);
    if (!err) err = find_signature(c);
    if (!err && c->source.launches && r->block_is_guessed) {
        snprintf(
            r->log, sizeof r->log,
            "%s launches its kernels with a block size of its own: give that with --block. 'mycel kernel check %s' "
            "proposes one",
            r->file, r->file);
        err = CORE_ERR_USAGE;
    }
    if (!err) drop_lacking_targets(c);
    if (!err) err = find_images(c);
    if (!err) err = write_bundle(c);
    if (err && !r->log[0]) snprintf(r->log, sizeof r->log, "%s", core_error_text(err));
    if (!c) return err;
    if (c->tools.folder[0]) kernel_cache_trim();
    toolchain_close(&c->tools);
    release(&c->text);
    release(&c->source.bytes);
    for (int row = 0; row < KERNEL_TARGETS; row++) release(&c->images[row].bytes);
    free(c);
    return err;
}

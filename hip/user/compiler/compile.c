// Steps, each of them a run of Clang or its linker:
//
//   source      finds the kernel in the file, and cuts its text out (source.h)
//   signature   the whole file to the kernel's module (whole.h), which is the source of all other steps. If the file
//               doesn't compile whole, that is the cut text: it goes to LLVM's text without optimisation (signature.h)
//   usage       source and entry to LLVM's text (usage.h)
//   convergence if threads wait for each other on a GPU: as for the vectoriser, to LLVM's text (barriers.h)
//   NVIDIA      source and entry to LLVM's text; rewrite (gpu_code.h, strided_loops.h, nvidia_instructions.h); to PTX
//   AMD, plain  source and entry to an object; link. For AMD perhaps by way of LLVM's text, too
//   vectorised  source and entry to LLVM's text; rewrite (lanes.h); to an object; link. If that is refused: plain
//   interim     as plain, but no loop is unrolled (interim.h). Nor is one in a large kernel's traced image
//
// If threads wait for each other, source and entry first become unoptimised LLVM text, which gets marks (marks.h).
// If a kernel follows or stores pointers, a GPU's optimised text is translated (translation.h) and optimised again.
#include "hip/user/compiler/compile.h"

#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/analysis/budget.h"
#include "hip/user/compiler/background.h"
#include "hip/user/compiler/compilation.h"
#include "hip/user/compiler/includes.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/cache.h"
#include "hip/user/ir/dynamic_memory.h"
#include "hip/user/passes/gpu_code.h"
#include "hip/user/passes/marks.h"
#include "hip/user/passes/nvidia_instructions.h"
#include "hip/user/passes/races.h"
#include "hip/user/passes/strided_loops.h"
#include "hip/user/passes/translation.h"
#include "hip/user/vectoriser/lanes.h"

static const char gpu_flags[] = "--cuda-device-only -nogpuinc -fuse-cuid=none";
static const char cpu_flags[] = "-O3 -fPIC -fvisibility=hidden -fno-stack-protector -fno-asynchronous-unwind-tables";

// In front of the vectoriser and behind it, a loop is unrolled wholly or not at all.
static const char keep_loops[] =
    "-fno-vectorize -fno-slp-vectorize -mllvm -unroll-runtime=false -mllvm -unroll-allow-partial=false";

// Searches over sets of bits spend most of their time in these. kernel_cpu_targets asks for them.
#define BIT_INSTRUCTIONS "-mbmi -mbmi2 -mlzcnt"

// By the rows of kernel_targets.
static const struct {
    const char *flags;
    uint32_t lanes;  // threads that run at once, unless the kernel shuffles; 0: it isn't vectorised
} cpu_targets[] = {
    {"--target=x86_64-linux-gnu -mno-red-zone", 0},
    {"--target=x86_64-linux-gnu -mno-red-zone " BIT_INSTRUCTIONS " -mavx2 -mfma -mtune=skylake", 16},
    {"--target=x86_64-linux-gnu -mno-red-zone -mavx512f -mavx512bw -mavx512dq -mavx512vl -mavx512cd "
     "-mfma " BIT_INSTRUCTIONS " -mtune=icelake-server -mprefer-vector-width=512",
     32},
    {"--target=aarch64-linux-gnu -mno-outline-atomics", 16},  // an image can't call libgcc
};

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

// Replaces a module by its rewritten text.
static enum core_err rewrite(enum core_err (*write)(struct slice module, struct slice *text), struct slice *code)
{
    struct slice module = *code;
    *code = (struct slice){0};
    const enum core_err err = write(module, code);
    release(&module);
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
    bool bounds_dynamic_memory;
};

// x86 passes two floats of a struct as a vector, which the vectoriser doesn't know. Before the optimiser has run, they
// are only loaded, stored and passed, and so may be an array.
static void split_pairs(struct slice module)
{
    for (const char *at = (const char *)module.data; (at = ir_find(at, float_pair));)
        memcpy((char *)(uintptr_t)at, "[2 x float]", sizeof float_pair - 1);
}

static enum core_err compile_text(struct compilation *c, int row, struct recipe r, struct slice *code)
{
    char flags[FLAGS_SIZE];
    const bool is_rewritten = r.marks || r.splits_pairs || r.bounds_dynamic_memory;
    snprintf(flags, sizeof flags, "%s %s %s %s -fdiscard-value-names %s%s", r.source, r.both, language_flags,
             compilation_linking(c, kernel_targets[row].vendor), r.marks ? "-DMYCEL_MARKS " : "",
             is_rewritten ? "-Xclang -disable-llvm-passes -S -emit-llvm" : r.output);
    enum core_err err = pass(c, row, TOOLCHAIN_CLANG, flags, code);
    if (err || !is_rewritten) return err;
    if (r.splits_pairs) split_pairs(*code);
    if (r.marks) {
        struct slice unmarked = *code;
        *code = (struct slice){0};
        err = kernel_marks_add(unmarked, &c->needs, code);
        release(&unmarked);
    }
    if (!err && r.bounds_dynamic_memory) err = rewrite(dynamic_memory_bound, code);
    snprintf(flags, sizeof flags, "-x ir %s %s %s %s", r.module, r.both, language_flags, r.output);
    return err ? err : pass(c, row, TOOLCHAIN_CLANG, flags, code);
}

static bool widens_halves(const struct compilation *c)
{
    return c->module.data && ir_find((const char *)c->module.data, "@mycel_link_half_widen");
}

static const char *flushing_flags(const struct compilation *c)
{
    return kernel_request_native(c->request) & MODULE_FLUSHES ? " -Xclang -fdenormal-fp-math-f32=preserve-sign" : "";
}

static enum core_err compile_for_gpu(struct compilation *c, int row, struct recipe r, struct slice *code)
{
    char flags[FLAGS_SIZE];
    if (!translates_addresses(c->request)) return compile_text(c, row, r, code);
    snprintf(flags, sizeof flags, "-x ir %s %s %s -fno-unroll-loops %s", r.module, r.both, language_flags, r.output);
    r.output = "-S -emit-llvm";
    enum core_err err = compile_text(c, row, r, code);
    const bool has_zones = kernel_request_defines(c->request, "MYCEL_ZONES");
    if (!err) err = rewrite(has_zones ? kernel_translation_add_with_zones : kernel_translation_add, code);
    return err ? err : pass(c, row, TOOLCHAIN_CLANG, flags, code);
}

static enum core_err compile_nvidia(struct compilation *c, int row, struct slice *code)
{
    char source[FLAGS_SIZE / 4], module[FLAGS_SIZE / 4], both[FLAGS_SIZE / 4], flags[FLAGS_SIZE];
    snprintf(source, sizeof source, "-x cuda --cuda-gpu-arch=%s %s -DMYCEL_WARPS=%u", kernel_targets[row].name,
             gpu_flags, c->convergence.warps);
    snprintf(module, sizeof module, "--target=nvptx64-nvidia-cuda -march=%s", kernel_targets[row].name);
    // The oldest PTX that has the target, so that each driver of such a card takes it.
    const uint32_t capability = kernel_targets[row].capability;
    int version = 63;
    if (capability >= 80) version = 70;
    if (capability >= 90) version = 78;
    snprintf(both, sizeof both, "-O3 -nogpulib --cuda-path=/nonexistent -Xclang -target-feature -Xclang +ptx%d %s%s",
             version, inline_all, flushing_flags(c));
    snprintf(flags, sizeof flags, "-x ir %s %s %s -Xclang -disable-llvm-passes -S", module, both, language_flags);
    const struct recipe r = {source, module, both, "-S -emit-llvm", waits(&c->needs), false, false};
    enum core_err err = compile_for_gpu(c, row, r, code);
    if (!err && widens_halves(c)) err = rewrite(kernel_gpu_resolve_halves, code);
    if (!err) err = rewrite(kernel_strided_loops_unroll, code);
    if (!err) err = rewrite(kernel_nvidia_choose_instructions, code);
    if (!err) err = pass(c, row, TOOLCHAIN_CLANG, flags, code);
    if (err) return err;
    code->size++;
    if (!kernel_ptx_has_calls(*code)) return kernel_ptx_correct(code);
    if (c->module.data && module_indirect_call((const char *)c->module.data)) return code->size = 0, CORE_ERR_OK;
    snprintf(c->images[row].log, KERNEL_LOG_SIZE, "%s: error: a function can't be inlined, which GPUs need",
             c->request->file);
    return CORE_ERR_USAGE;
}

static enum core_err compile_amd(struct compilation *c, int row, struct slice *code)
{
    static const char object[] = "-S -Xclang -emit-obj";
    const char *target = kernel_targets[row].name;
    char source[FLAGS_SIZE / 4], module[FLAGS_SIZE / 4], both[FLAGS_SIZE / 4];
    snprintf(source, sizeof source, "-x hip --offload-arch=%s %s -DMYCEL_WARPS=%u", target, gpu_flags,
             c->convergence.warps);
    snprintf(module, sizeof module, "--target=amdgcn-amd-amdhsa -mcpu=%s", target);
    const bool is_generic = strstr(target, "generic");  // not LLVM's text
    snprintf(both, sizeof both, "-O3 -nogpulib -mcode-object-version=%d -mllvm -amdgpu-function-calls=false %s%s",
             is_generic ? 6 : 5, inline_all, flushing_flags(c));
    const bool merges = c->needs.barriers && c->convergence.wave_most < (ir_starts(target, "gfx9") ? 64u : 32u);
    const bool widens = widens_halves(c), is_corrected = merges || c->needs.divides || widens;
    const struct recipe r = {source,           module, both, is_corrected ? "-S -emit-llvm" : object,
                             waits(&c->needs), false,  false};
    enum core_err err = compile_for_gpu(c, row, r, code);
    if (!err && widens) err = rewrite(kernel_gpu_resolve_halves, code);
    if (!err && is_corrected) {
        char flags[FLAGS_SIZE];
        struct slice optimised = *code;
        *code = (struct slice){0};
        err = kernel_amd_correct(optimised, merges ? "@llvm.amdgcn.s.barrier" : NULL, code);
        release(&optimised);
        snprintf(flags, sizeof flags, "-x ir %s %s %s %s %s", module, both, language_flags,
                 merges ? "-fno-unroll-loops" : "-Xclang -disable-llvm-passes", object);
        if (!err) err = pass(c, row, TOOLCHAIN_CLANG, flags, code);
    }
    return err ? err : pass(c, row, TOOLCHAIN_LINKER, "-shared --no-undefined", code);
}

static enum core_err compile_traced(struct compilation *c, int row, const char *target, struct slice *code)
{
    char flags[FLAGS_SIZE];
    snprintf(flags, sizeof flags, "%s -O1 -fno-vectorize -fno-slp-vectorize %s", target,
             c->request->is_large ? KERNEL_ROLLED_LOOPS : "");
    const bool marks = c->needs.lockstep || c->needs.shuffles;
    const char *source = "-x c++ -DMYCEL_TRACES_THREADS";
    enum core_err err =
        compile_text(c, row, (struct recipe){source, "-w", flags, "-S -emit-llvm", marks, false, false}, code);
    const bool shares = c->request->usage.shared || c->request->shared;
    if (!err) err = rewrite(shares ? kernel_races_instrument : kernel_races_instrument_unshared, code);
    // The functions' attributes no longer tell what they access, so the optimiser stays away.
    // With a call before each access, the code generator's slowest passes gain nothing.
    const char *quick = "-mllvm -enable-misched=false -mllvm -disable-cgp -mllvm -disable-lsr";
    snprintf(flags, sizeof flags, "-x ir %s -O1 -w -ffp-contract=off -Xclang -disable-llvm-passes %s -c", target,
             quick);
    return err ? err : pass(c, row, TOOLCHAIN_CLANG, flags, code);
}

// One thread, optimised but with its loops and branches, as LLVM's text.
static enum core_err compile_thread(struct compilation *c, int row, const char *target, uint32_t lanes,
                                    bool is_mirrored, struct slice *code)
{
    char source[96], flags[FLAGS_SIZE];
    snprintf(source, sizeof source, "-x c++ -DMYCEL_LANES=%u %s -fconvergent-functions", lanes,
             is_mirrored ? "-DMYCEL_MIRRORED" : "");
    snprintf(flags, sizeof flags, "%s %s %s", target, inline_all, keep_loops);
    return compile_text(
        c, row, (struct recipe){source, "-w", flags, "-S -emit-llvm", waits(&c->needs), c->needs.pairs, false}, code);
}

// Without a proof, GPUs take the ways that always hold. The module is that of the first row, a CPU's.
static void find_convergence(struct compilation *c)
{
    const struct kernel_request *r = c->request;
    struct slice thread = {0};
    char target[FLAGS_SIZE / 2];
    snprintf(target, sizeof target, "%s %s", cpu_targets[0].flags, cpu_flags);
    if (c->needs.clang >= 15 && !compile_thread(c, 0, target, 32, false, &thread))
        c->convergence = kernel_convergence_find(thread, r->block_x * r->block_y * block_depth(r));
    if (c->needs.lockstep) c->convergence.warps = KERNEL_WARPS_APART;
    release(&thread);
}

static bool needs_warps(const struct compilation *c)
{
    return c->needs.shuffles || c->needs.lockstep;
}

// `length`: of the vectoriser's rows.
static uint32_t lanes_of(const struct compilation *c, int row, uint32_t length)
{
    if (needs_warps(c)) return 32;
    if (c->needs.crowding > 1 && !c->request->usage.shared) return cpu_targets[row].lanes / c->needs.crowding;
    if (threads_of(c->request) <= 16) return threads_of(c->request) <= 8 ? 8 : 16;
    if (length % 16 == 8 && threads_of(c->request) > length && !c->request->usage.shared) return 8;
    if (c->request->rows && length % 32 == 16) return 16;
    // Programs for AMD's GPUs often exchange values within a warp through shared memory, without any barrier.
    return c->request->usage.shared ? 32 : cpu_targets[row].lanes;
}

static struct kernel_lanes lanes_for_rows(const struct compilation *c, int row, uint32_t length)
{
    return (struct kernel_lanes){lanes_of(c, row, length), needs_warps(c),
                                 threads_of(c->request),   length,
                                 has_warps_abreast(c),     takes_any_block(c->request)};
}

// Replaces the thread by its mirrored version (lanes.h), if that is much cheaper.
static enum core_err try_mirror(struct compilation *c, int row, const char *target, struct kernel_lanes *how,
                                struct slice *thread)
{
    const struct kernel_request *r = c->request;
    const bool is_plane = r->block_x > 1 && r->block_y >= 4 && block_depth(r) == 1;
    if (!is_plane || needs_warps(c) || r->usage.shared || !kernel_lanes_may_mirror(*thread, *how)) return CORE_ERR_OK;
    const struct kernel_lanes other = lanes_for_rows(c, row, r->block_y);
    struct slice mirrored = {0};
    const enum core_err err = compile_thread(c, row, target, other.width, true, &mirrored);
    const bool is_cheaper = !err && 1.25 * kernel_lanes_cost(mirrored, other) < kernel_lanes_cost(*thread, *how);
    release(is_cheaper ? thread : &mirrored);
    if (!is_cheaper) return err;
    *thread = mirrored;
    *how = other;
    return CORE_ERR_OK;
}

static enum core_err compile_cpu(struct compilation *c, int row, bool vectorises, struct slice *code)
{
    char target[FLAGS_SIZE / 2], flags[FLAGS_SIZE];
    // An image has no library. Numbers of 128 bits are divided bit by bit, except on x86 (device/wide_division.inc).
    const bool has_own_division =
        c->needs.divides_wide && !c->request->traced && ir_starts(cpu_targets[row].flags, "--target=x86");
    const char *divisions = has_own_division ? " -mllvm -expand-fp-convert-bits=64"
                                             : " -mllvm -expand-div-rem-bits=64 -mllvm -expand-fp-convert-bits=64";
    // LLVM's CodeGenPrepare takes quadratic time, unless it counts the function as huge.
    const char *huge_functions = " -mllvm -cgpp-huge-func=500";
    snprintf(target, sizeof target, "%s %s%s%s", cpu_targets[row].flags, cpu_flags,
             c->needs.clang >= 16 ? divisions : "", c->needs.clang >= 17 ? huge_functions : "");
    enum core_err err = CORE_ERR_OK;
    if (vectorises && c->needs.clang < 15) {  // its pointers have types
        snprintf(c->images[row].log, KERNEL_LOG_SIZE, "the vectoriser needs Clang 15 or later: run " TOOLCHAIN_INSTALL);
        return CORE_ERR_UNSUPPORTED;
    }
    if (vectorises) {
        struct kernel_lanes how = lanes_for_rows(c, row, c->request->block_x);
        struct slice thread = {0};
        err = compile_thread(c, row, target, how.width, false, &thread);
        if (!err) err = try_mirror(c, row, target, &how, &thread);
        if (!err) err = kernel_lanes_rewrite(thread, how, code, c->images[row].log);
        release(&thread);
        // The thread's loops are unrolled already. A long kernel gains nothing from more copies of its code.
        const char *growth = c->needs.crowding > 1 ? "-O2 -fno-unroll-loops" : "";
        snprintf(flags, sizeof flags, "-x ir %s -w -ffp-contract=off %s %s -c", target, keep_loops, growth);
        if (!err) err = pass(c, row, TOOLCHAIN_CLANG, flags, code);
    } else if (c->request->traced && c->needs.clang >= 15) {
        err = compile_traced(c, row, target, code);
    } else {  // each thread waits by itself, whatever became of its loops
        snprintf(flags, sizeof flags, "%s -fsanitize=local-bounds %s", target,
                 c->images[row].is_interim ? "-O1 " KERNEL_ROLLED_LOOPS : "");
        const bool marks = c->needs.lockstep || c->needs.shuffles || c->needs.polls;
        const char *source = c->needs.polls ? "-x c++ -DMYCEL_POLLS" : "-x c++";
        const bool bounds = module_has_dynamic_memory(c->module);
        err = compile_text(c, row, (struct recipe){source, "-w", flags, "-c", marks, false, bounds}, code);
    }
    return err ? err : pass(c, row, TOOLCHAIN_LINKER, "-shared -Bsymbolic -s -z norelro -e mycel_kernel", code);
}

static struct core_hash key_of_image(const struct compilation *c, int row, bool is_interim)
{
    const struct kernel_request *r = c->request;
    const char *traced = r->is_large ? " traced large" : " traced", *build = r->plain ? " plain" : "";
    char what[KERNEL_NAME_SIZE];
    const bool is_for_gpu = kernel_targets[row].vendor != KERNEL_CPU;
    const uint32_t beside_pairs = is_for_gpu && c->needs.shared_sums.count ? r->shared : 0;
    snprintf(what, sizeof what, "%s%s%s %u %u", kernel_targets[row].name, is_interim ? " interim" : build,
             r->traced ? traced : "", is_for_gpu ? dynamic_size_for_gpus(r) : 0, beside_pairs);
    return compilation_key(c, what);
}

static enum core_err compile_image(struct compilation *c, int row)
{
    const enum kernel_vendor vendor = kernel_targets[row].vendor;
    struct compiled *image = &c->images[row];
    struct slice code = {0};
    char scalar[KERNEL_WHY_SIZE] = "";
    const bool is_plain = c->request->plain || image->is_interim;
    bool vectorised = vendor == KERNEL_CPU && cpu_targets[row].lanes && !is_plain && !c->needs.polls;
    enum core_err err = vectorised ? compile_cpu(c, row, true, &code) : CORE_ERR_OK;
    // The cache would keep the plain build for good, so a trouble of this machine mustn't choose it.
    if (err == CORE_ERR_IO || err == CORE_ERR_NO_MEMORY) return release(&code), err;
    if (err) {
        const int first_line = (int)strcspn(image->log, "\n");  // not LLVM's text
        snprintf(scalar, sizeof scalar, "%.*s", first_line, image->log);
        vectorised = false;
    }
    if (vendor == KERNEL_CPU && !vectorised) err = compile_cpu(c, row, false, &code);
    if (vendor != KERNEL_CPU) err = (vendor == KERNEL_AMD ? compile_amd : compile_nvidia)(c, row, &code);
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
        const struct core_hash key = key_of_image(c, row, image->is_interim);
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

static bool find_cached_image(struct compilation *c, int row)
{
    const struct kernel_request *r = c->request;
    struct compiled *image = &c->images[row];
    struct core_hash key = key_of_image(c, row, false);
    if (kernel_cache_get(&key, &image->bytes)) return true;
    const bool is_slow = r->is_large && !r->traced && kernel_targets[row].vendor == KERNEL_CPU;
    if (!is_slow || !r->takes_interim || !kernel_interim_is_offered()) return false;
    image->is_interim = kernel_background_may_deliver(r, &key);
    key = key_of_image(c, row, image->is_interim);  // the final image may have arrived meanwhile
    return kernel_cache_get(&key, &image->bytes);
}

static enum core_err find_images(struct compilation *c)
{
    pthread_t threads[KERNEL_TARGETS];
    cpu_set_t cores;
    int missing = 0, started = 0;
    for (int row = 0; row < KERNEL_TARGETS; row++)
        missing += c->request->targets >> row & 1 && !find_cached_image(c, row);
    if (!missing) return CORE_ERR_OK;
    enum core_err err = toolchain_prepare(&c->tools, c->request->log);
    if (!err) err = compilation_write_text(c);
    if (!err && waits(&c->needs)) err = compilation_place_module(c, KERNEL_CPU);
    for (int row = 0; row < KERNEL_TARGETS && !err; row++)
        if (c->request->targets >> row & 1 && !c->images[row].bytes.data)
            err = compilation_place_module(c, kernel_targets[row].vendor);
    if (err) return err;
    bool is_for_gpus = false;
    for (int row = 0; row < KERNEL_TARGETS; row++)
        is_for_gpus |=
            c->request->targets >> row & 1 && !c->images[row].bytes.data && kernel_targets[row].vendor != KERNEL_CPU;
    if (is_for_gpus && (c->needs.barriers || c->needs.shuffles)) find_convergence(c);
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

static void add_interim_note(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct writer w = writer_over(r->interim_note, sizeof r->interim_note);
    for (int row = 0; row < KERNEL_TARGETS; row++) {
        if (!c->images[row].is_interim) continue;
        const struct core_hash key = key_of_image(c, row, false);
        write_u8(&w, (uint8_t)row);
        write_bytes(&w, key.bytes, sizeof key.bytes);
    }
    r->interim_note_size = w.size;
    if (w.size)
        c->bundle.images[c->bundle.image_count++] =
            (struct kernel_image){.target = KERNEL_INTERIM_IMAGE, .code = {w.data, w.size}};
}

static enum core_err write_bundle(struct compilation *c)
{
    for (int row = 0; row < KERNEL_TARGETS; row++) {
        const struct slice bytes = c->images[row].bytes;
        if (!bytes.data) continue;
        const char *scalar = (const char *)bytes.data + 1;
        const struct slice code = kernel_cached_code(bytes);
        c->request->needs_cores |= !code.size;
        if (!code.size) continue;
        struct kernel_image *image = &c->bundle.images[c->bundle.image_count++];
        *image = (struct kernel_image){.vectorised = bytes.data[0], .code = code};
        if (kernel_targets[row].vendor == KERNEL_CPU) kernel_cpu_set_dynamic_size(image->code, c->request->shared);
        image->takes_boxes = kernel_targets[row].vendor != KERNEL_CPU && takes_boxes(c);
        snprintf(image->target, sizeof image->target, "%s", kernel_targets[row].name);
        if (*scalar) snprintf(c->request->scalar, KERNEL_WHY_SIZE, "%s", scalar);
    }
    add_interim_note(c);
    c->bundle.dynamic_bytes = sizes_at_launch(c->request) ? c->request->shared : 0;
    return kernel_bundle_write(&c->bundle, &c->request->bundle);
}

static void release_images(struct compilation *c)
{
    release(&c->text);
    for (int row = 0; row < KERNEL_TARGETS; row++) release(&c->images[row].bytes);
}

// ---- traced images ----

// A compilation beside the request's own. It borrows that one's source, module and folder.
struct traced_compilation {
    struct kernel_request request;
    struct compilation compilation;
    enum core_err err;
};

static void *compile_traced_bundle(void *context)
{
    struct traced_compilation *t = context;
    t->err = find_images(&t->compilation);
    if (!t->err) t->err = write_bundle(&t->compilation);
    release_images(&t->compilation);
    return NULL;
}

// Each kind of processor is traced by its plainest target.
static uint32_t traced_targets(uint32_t targets)
{
    const uint32_t neon = 1u << kernel_target_find("neon"), x86 = kernel_targets_of(KERNEL_CPU) & ~neon;
    return (targets & neon) | (targets & x86 ? 1u << kernel_target_find("x86-64") : 0);
}

static enum core_err find_images_and_traced_bundle(struct compilation *c)
{
    struct kernel_request *r = c->request;
    struct traced_compilation *t = malloc(sizeof *t);
    pthread_t thread;
    if (!t) return CORE_ERR_NO_MEMORY;
    *t = (struct traced_compilation){.request = *r, .compilation = *c};
    t->request.plain = t->request.traced = true;
    t->request.targets = traced_targets(r->targets);
    t->compilation.request = &t->request;
    t->compilation.text = (struct slice){0};
    t->compilation.placed = 0;
    t->compilation.borrows_bitcode =
        c->module.data && c->placed >> KERNEL_CPU & 1 && !module_has_shared_memory(c->module);
    snprintf(t->compilation.tools.job_prefix, sizeof t->compilation.tools.job_prefix, TRACED_JOBS);
    const bool has_thread = !pthread_create(&thread, NULL, compile_traced_bundle, t);
    enum core_err err = find_images(c);
    if (has_thread)
        pthread_join(thread, NULL);
    else
        compile_traced_bundle(t);
    // If the signature was cached, it has had to make a folder of its own.
    if (strcmp(t->compilation.tools.folder, c->tools.folder) != 0) toolchain_close(&t->compilation.tools);
    r->traced_bundle = t->request.bundle;
    if (!err && t->err) {
        err = t->err;
        memcpy(r->log, t->request.log, sizeof r->log);
    }
    free(t);
    return err;
}

// ---- the request ----

static void begin_dependencies(const struct compilation *c)
{
    const struct kernel_request *r = c->request;
    toolchain_write_dependencies(&c->tools, r->dependencies);
    if (!module_is(r->source))
        (void)kernel_includes_hash(&c->tools, r->source, &(struct core_hash){0}, r->dependencies);
}

// A header may have been edited while the compiler ran.
static void end_dependencies(const struct compilation *c)
{
    if (module_is(c->request->source) || kernel_source_is_current(&c->source, &c->tools))
        fputc(0, c->request->dependencies);
}

enum core_err kernel_compile(struct kernel_request *r)
{
    r->bundle = r->traced_bundle = (struct slice){0};
    r->needs_cores = false;
    r->interim_note_size = 0;
    r->log[0] = r->scalar[0] = r->lacking[0] = 0;
    if (!r->block_x || !r->block_y || (uint64_t)r->block_x * r->block_y * block_depth(r) > KERNEL_BLOCK_MAX)
        snprintf(r->log, sizeof r->log, "a block has 1 to %d threads", KERNEL_BLOCK_MAX);
    if (!r->source.size || (r->source.size > KERNEL_SOURCE_MAX && !module_is(r->source)))
        snprintf(r->log, sizeof r->log, "%s %s", r->file, r->source.size ? "has more than 1 MiB" : "is empty");
    if (r->log[0]) return CORE_ERR_USAGE;
    struct compilation *c = calloc(1, sizeof *c);
    enum core_err err = c ? toolchain_find(&c->tools, r) : CORE_ERR_NO_MEMORY;
    if (c) c->request = r;
    if (!err && module_is(r->source))
        c->source = (struct kernel_source){
            .files = hash_bytes(r->source.data, r->source.size), .name = "", .missing = "", .overwritten = ""};
    else if (!err)
        err = kernel_source_open(&c->source, &c->tools, r);
    if (!err) snprintf(r->missing, sizeof r->missing, "%s", c->source.missing);
    r->has_setters = !err && *c->source.overwritten;
    if (!err && r->dependencies) begin_dependencies(c);
    if (!err) err = compilation_find_signature(c);
    if (!err && c->source.launches && r->block_is_guessed) {
        snprintf(
            r->log, sizeof r->log,
            "%s launches its kernels with a block size of its own: give that with --block. 'mycel kernel check %s' "
            "proposes one",
            r->file, r->file);
        err = CORE_ERR_USAGE;
    }
    if (!err) compilation_drop_lacking_targets(c);
    if (!err) err = r->traced_too && !r->usage.may_wait ? find_images_and_traced_bundle(c) : find_images(c);
    if (!err) err = write_bundle(c);
    if (!err && r->dependencies) end_dependencies(c);
    if (err) release(&r->traced_bundle);
    if (err && !r->log[0]) snprintf(r->log, sizeof r->log, "%s", core_error_text(err));
    if (!c) return err;
    toolchain_close(&c->tools);
    release(&c->module);
    release(&c->source.bytes);
    release_images(c);
    free(c);
    return err;
}

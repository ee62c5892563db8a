#include "hip/arrays/queue/bundles.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/explain.h"
#include "client/json_field.h"
#include "core/blake2b.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/interim.h"
#include "hip/user/formats/cache.h"
#include "hip/user/formats/dependencies.h"
#include "hip/user/ir/module.h"

static void take_member_targets(void *targets, const char *json)
{
    long silent = 0;
    (void)json_field_number(json, "targets", targets);
    if (json_field_number(json, "silent", &silent) && silent) *(long *)targets = KERNEL_BASE_TARGETS;
}

// The driver asks the same (tools/kernel/queued.c).
static int ask_member_targets(struct mycel *m, long *targets)
{
    return mycel_command(m, "{\"verb\":\"map\",\"targets\":true,\"patience_ms\":1000}", -1, take_member_targets,
                         targets);
}

// A name without a slash is sought in PATH.
static void write_program(FILE *to, const char *name)
{
    char path[PATH_MAX];
    if (strchr(name, '/')) {
        kernel_dependency_write(to, KERNEL_DEPENDS_ON_PROGRAM, name);
        return;
    }
    for (const char *at = getenv("PATH"); at && *at; at += *at == ':') {
        const int size = (int)strcspn(at, ":");
        snprintf(path, sizeof path, "%.*s%s%s", size, at, size ? "/" : "", name);
        at += size;
        if (access(path, X_OK)) continue;
        kernel_dependency_write(to, KERNEL_DEPENDS_ON_PROGRAM, path);
        return;
    }
}

// Of dynamic shared memory. The images of a program's kernel do, but only on the cores.
static bool serves_all_sizes(const struct mycel_queue *q, const struct mycel_kernel *k)
{
    return !q->m && !q->devices && strncmp(kernel_source_text(k), MODULE_START, strlen(MODULE_START)) == 0;
}

// False: no memory.
static bool find_bundle_key(const struct mycel_queue *q, const struct mycel_kernel *k, const struct mycel_shape *shape,
                            long member_targets, struct core_hash *key)
{
    const bool has_header_paths = getenv("CPATH") || getenv("CPLUS_INCLUDE_PATH");
    char *text = NULL;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    if (!to) return false;
    // The version keeps programs of 2.0 from bundles with `dynamic_bytes`, which they would ignore.
    fprintf(to, "bundle 2 %u %ld %d %d %s\n", kernel_cpu_targets(), member_targets, has_header_paths,
            q->m ? (int)array_devices_wished() : -1, q->m ? "" : q->choice.variable);
    fprintf(to, "%u %u %u %u %u\n", shape->axes, shape->block[0], shape->block[1], shape->block[2],
            serves_all_sizes(q, k) ? 0 : shape->shared);
    kernel_write_request(to, k, q->m, write_program);
    const bool is_written = !fclose(to);
    if (is_written) blake2b_256(key->bytes, text, size);
    free(text);
    return is_written;
}

static bool open_cached_bundle(struct mycel_queue *q, const struct core_hash *key, struct mycel_code **out)
{
    struct slice entry;
    if (!kernel_cache_get(key, &entry)) return false;
    const size_t head = kernel_dependencies_check(entry);
    const bool is_open = head && !mycel_code_open(q, entry.data + head, entry.size - head, out);
    free((void *)(uintptr_t)entry.data);
    return is_open;
}

static void store_bundle(const struct core_hash *key, const struct kernel_compiled *made)
{
    const size_t head = made->dependencies.size, size = head + made->bundle.size;
    uint8_t *entry = kernel_dependencies_check(made->dependencies) ? malloc(size) : NULL;
    if (!entry) return;
    memcpy(entry, made->dependencies.data, head);
    memcpy(entry + head, made->bundle.data, made->bundle.size);
    kernel_cache_put(key, (struct slice){entry, size});
    free(entry);
}

static int open_bundle(struct mycel_queue *q, const struct mycel_kernel *k, const struct mycel_shape *shape,
                       struct mycel_code **out)
{
    struct core_hash key;
    long member_targets = 0;
    int err = q->m ? ask_member_targets(q->m, &member_targets) : MYCEL_OK;
    if (err) return err;
    if (!find_bundle_key(q, k, shape, member_targets, &key)) return explain(MYCEL_NO_MEMORY, "out of memory");
    if (open_cached_bundle(q, &key, out)) {
        kernel_cpu_set_dynamic_size((*out)->image, shape->shared);
        return MYCEL_OK;
    }
    const struct mycel_launch like = {.size = sizeof like,
                                      .over = 1,
                                      .over_y = shape->axes > 1,
                                      .over_z = shape->axes > 2,
                                      .block_x = shape->block[0],
                                      .block_y = shape->block[1],
                                      .block_z = shape->block[2],
                                      .shared = shape->shared};
    struct kernel_compiled made = {0};
    err = kernel_compile_bundle(k, q->m, like, q->m ? NULL : q->choice.variable, &made);
    if (!err) err = mycel_code_open(q, made.bundle.data, made.bundle.size, out);
    if (!err) (*out)->is_interim = kernel_bundle_named(&(*out)->bundle, KERNEL_INTERIM_IMAGE).size;
    if (!err && !(*out)->is_interim && made.member_targets == member_targets) store_bundle(&key, &made);
    free((void *)(uintptr_t)made.bundle.data);
    free((void *)(uintptr_t)made.dependencies.data);
    return err;
}

static int open_for_any_block(struct mycel_queue *q, const struct mycel_kernel *k, const struct mycel_shape *shape,
                              struct mycel_code **out)
{
    struct mycel_shape limit = *shape;
    limit.block[0] = KERNEL_ANY_BLOCK_MAX;
    const int err = open_bundle(q, k, &limit, out);
    if (!err) (*out)->bundle.signature.block_x = shape->block[0];
    return err;
}

int queue_open_bundle(struct mycel_queue *q, const struct mycel_kernel *k, const struct mycel_shape *shape,
                      struct mycel_code **out)
{
    const bool is_on_cores = serves_all_sizes(q, k), takes_any = is_on_cores && kernel_has_option(k, KERNEL_ANY_BLOCK);
    const int err = takes_any ? open_for_any_block(q, k, shape, out) : open_bundle(q, k, shape, out);
    if (!err) (*out)->caches_trials = is_on_cores;
    return err;
}

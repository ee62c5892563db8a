#include "hip/user/cpu/interim.h"

#include <stdlib.h>
#include <time.h>

#include "core/check.h"
#include "hip/user/cpu/race_detector.h"
#include "hip/user/formats/cache.h"

enum { LOOK_MS = 200 };

bool kernel_interim_is_offered(void)
{
    const char *wish = getenv("MYCEL_INTERIM");
    // A task's processes end with its part, and a race may give other bits in other code.
    return !(wish && strcmp(wish, "no") == 0) && !kernel_cache_is_shared() && kernel_races_are_sought();
}

// False: the image isn't interim.
static bool find_final_key(const struct kernel_bundle *b, const struct kernel_image *image, struct core_hash *key)
{
    const struct slice note = kernel_bundle_named(b, KERNEL_INTERIM_IMAGE);
    check(note.size % KERNEL_INTERIM_ENTRY == 0);  // invariant 1
    for (size_t at = 0; at < note.size; at += KERNEL_INTERIM_ENTRY) {
        if (note.data[at] != kernel_target_find(image->target)) continue;
        memcpy(key->bytes, note.data + at + 1, CORE_HASH_SIZE);
        return true;
    }
    return false;
}

// The final code gets the interim image's size of dynamic memory.
static struct slice take_final_code(struct slice cached, const struct kernel_image *interim)
{
    const struct slice code = kernel_cached_code(cached),
                       size = kernel_cpu_section(interim->code, KERNEL_DYNAMIC_SECTION);
    struct reader r = reader_over(size.data, size.size);
    kernel_cpu_set_dynamic_size(code, (uint32_t)read_u64(&r));
    return code;
}

static bool write_finished(const struct kernel_bundle *b, const struct slice *finals, struct slice *bytes)
{
    struct kernel_bundle *finished = malloc(sizeof *finished);
    if (!finished) return false;
    *finished = *b;
    finished->image_count = 0;
    for (uint32_t i = 0; i < b->image_count; i++) {
        if (strcmp(b->images[i].target, KERNEL_INTERIM_IMAGE) == 0) continue;
        struct kernel_image *image = &finished->images[finished->image_count++];
        *image = b->images[i];
        if (!finals[i].data) continue;
        image->vectorised = finals[i].data[0];
        image->code = take_final_code(finals[i], &b->images[i]);
    }
    const bool is_written = !kernel_bundle_write(finished, bytes);
    free(finished);
    return is_written;
}

bool kernel_interim_finish(const struct kernel_bundle *b, struct slice *bytes)
{
    struct slice finals[KERNEL_IMAGES_MAX] = {0};
    struct core_hash key;
    bool has_all = true;
    for (uint32_t i = 0; i < b->image_count && has_all; i++)
        has_all = !find_final_key(b, &b->images[i], &key) || kernel_cache_get(&key, &finals[i]);
    const bool is_written = has_all && write_finished(b, finals, bytes);
    for (uint32_t i = 0; i < b->image_count; i++) free((void *)(uintptr_t)finals[i].data);
    return is_written;
}

bool kernel_interim_is_due(uint64_t *next_look_ms)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    const uint64_t now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    if (now_ms < *next_look_ms) return false;
    *next_look_ms = now_ms + LOOK_MS;
    return true;
}

bool kernel_interim_replace(const struct kernel_bundle *b, struct kernel_cpu *k)
{
    const struct kernel_image *image = kernel_bundle_image(b, kernel_cpu_targets());
    struct core_hash key;
    struct slice cached;
    struct kernel_cpu final;
    if (!find_final_key(b, image, &key) || !kernel_cache_get(&key, &cached)) return false;
    const bool is_open = !kernel_cpu_open_on(&final, take_final_code(cached, image), k->stacks);
    free((void *)(uintptr_t)cached.data);
    if (!is_open) return false;
    final.has_own_stacks = k->has_own_stacks;
    final.next_look_ms = KERNEL_CPU_IS_FINAL;
    k->has_own_stacks = false;
    kernel_cpu_close(k);
    *k = final;
    return true;
}

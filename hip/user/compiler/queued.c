#include "hip/user/compiler/queued.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/compilation.h"
#include "hip/user/compiler/hit_recorder.h"
#include "hip/user/formats/printed.h"
#include "hip/user/formats/records.h"
#include "hip/user/ir/module.h"

enum { USE_BYTES = 5 };

static uint16_t mergeable_totals(const struct kernel_usage *u, const struct kernel_parameter *p, uint32_t index)
{
    struct kernel_launch l;
    uint32_t totals = 0;
    if (u->read >> index & 1) return 0;
    for (enum kernel_kind kind = KERNEL_SUM; kind <= KERNEL_HITS; kind++) {
        l.arguments[index] = (struct kernel_argument){.kind = kind, .type = p->type};
        totals |= (uint32_t)(kernel_kind_takes(kind, p->type) && !kernel_usage_conflict(u, &l, index)) << kind;
    }
    return (uint16_t)totals;
}

// Those that GPUs need. Without an image for each of them, the cores follow its pointers.
static int traits_for_gpus(const struct kernel_request *r)
{
    const struct kernel_usage *u = &r->usage;
    const int sums = (u->far_changes >> KERNEL_CHANGE_FLOAT ? KERNEL_TRAIT_SUMS_ANYWHERE : 0) |
                     (u->adds_reals_locally ? KERNEL_TRAIT_SUMS_SHARED : 0) |
                     (u->atomics >> KERNEL_CHANGE_DOUBLE ? KERNEL_TRAIT_SUMS_DOUBLES : 0);
    return (translates_addresses(r) && !r->needs_cores ? KERNEL_TRAIT_TRANSLATES : 0) |
           (u->far_changes ? KERNEL_TRAIT_WRITES_ANYWHERE : 0) |
           (u->has_running_sums && !kernel_request_native(r) ? sums : 0);
}

static void write_uses(struct writer *w, const struct kernel_signature *s, const struct kernel_request *r)
{
    const struct kernel_usage *u = &r->usage;
    const uint32_t reals = 1u << KERNEL_CHANGE_FLOAT | 1u << KERNEL_CHANGE_DOUBLE;
    for (uint32_t i = 0; i < s->count; i++) {
        const struct kernel_record record = kernel_record_of(s, i);
        const uint32_t changes = u->changes[i], atomics = changes & ~reals & ~(1u << KERNEL_CHANGE_STORE);
        const uint32_t granule =
            record.count ? kernel_record_granule(&record) : kernel_types[s->parameters[i].type].size;
        write_u8(w, (changes ? KERNEL_USE_WRITES : 0) | (atomics ? KERNEL_USE_ATOMICS : 0) |
                        (changes & reals ? KERNEL_USE_ADDS_REALS : 0) |
                        (module_is(r->source) && u->read >> i & 1 ? KERNEL_USE_READS : 0) |
                        (kernel_usage_commutes(u, i) ? KERNEL_USE_COMMUTES : 0) |
                        (u->has_running_sums && u->summed >> i & 1 ? KERNEL_USE_SUMS : 0));
        write_u8(w, u->alignments[i]);
        write_u8(w, granule ? (uint8_t)granule : 1);
        write_u16(w, mergeable_totals(u, &s->parameters[i], i));
    }
    const int sums = u->has_running_sums ? KERNEL_TRAIT_RUNNING_SUMS : 0;
    const int traits =
        (u->fences || (u->follows_pointers && u->atomics) ? KERNEL_TRAIT_SERIAL : 0) |
        (u->may_wait ? KERNEL_TRAIT_MAY_WAIT : 0) | (u->reads_clock ? KERNEL_TRAIT_READS_CLOCK : 0) |
        (u->asserts ? KERNEL_TRAIT_ASSERTS : 0) | (u->follows_pointers ? KERNEL_TRAIT_FOLLOWS_POINTERS : 0) |
        (u->stores_pointers ? KERNEL_TRAIT_STORES_POINTERS : 0) | (u->shows_order ? KERNEL_TRAIT_SHOWS_ORDER : 0) |
        sums | (kernel_request_native(r) ? KERNEL_TRAIT_NATIVE : 0);
    write_u8(w, (uint8_t)traits);
    const int locks = kernel_usage_locks(u) ? KERNEL_TRAIT_LOCKS : 0;
    if (module_is(r->source)) write_u8(w, (uint8_t)((traits | locks | traits_for_gpus(r)) >> 8));
}

// One core gives blocks whose stores meet an order, and so fixed bits. Such a kernel gets no copies.
static void add_merges(struct kernel_bundle *b, const struct kernel_usage *u, uint8_t merges[KERNEL_PARAMETERS_MAX])
{
    bool has_any = false;
    if (!kernel_usage_stores_apart(u, b->signature.rows)) return;
    for (uint32_t i = 0; i < b->signature.count; i++) {
        merges[i] = kernel_usage_merge(u, i);
        has_any |= merges[i] != KERNEL_REDUCE_NONE;
    }
    if (!has_any) return;
    b->images[b->image_count++] =
        (struct kernel_image){.target = KERNEL_MERGES_IMAGE, .code = {merges, b->signature.count}};
}

// Through a pointer that it follows, a kernel may only read. The caller must know that it doesn't read a tally so.
static bool may_have_tallies(const struct kernel_usage *u, bool has_rows)
{
    // A swap passes for an atomicXor (device/link.inc).
    const bool may_order = u->shows_order || u->fences || u->may_wait;
    const bool may_reach_any = u->far_changes || (u->follows_pointers && u->bins.has_unaligned_words);
    if (may_order || may_reach_any) return false;
    return !u->stores_pointers && kernel_usage_stores_apart(u, has_rows);
}

static void add_bins(struct kernel_bundle *b, const struct kernel_usage *u, struct writer w)
{
    if (!u->bins.count || !may_have_tallies(u, b->signature.rows)) return;
    for (const struct kernel_bin_set *f = u->bins.of; f < u->bins.of + u->bins.count; f++) {
        write_u8(&w, f->parameter);
        write_u8(&w, f->reduction);
        write_u32(&w, f->period);
        write_u64(&w, (uint64_t)f->low);
        write_u64(&w, (uint64_t)f->high);
    }
    b->images[b->image_count++] = (struct kernel_image){.target = KERNEL_BINS_IMAGE, .code = {w.data, w.size}};
}

// Adds the images of `from` to `b`, as traced ones.
static enum core_err add_traced(struct kernel_bundle *b, struct slice from)
{
    struct kernel_bundle *traced = malloc(sizeof *traced);
    const enum core_err err = traced ? kernel_bundle_read(traced, from) : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; !err && i < traced->image_count; i++) {
        // An old Clang leaves the calls out, and the detector couldn't undo what such an image writes.
        if (!memmem(traced->images[i].code.data, traced->images[i].code.size, "mycel_trace", 11)) continue;
        struct kernel_image *image = &b->images[b->image_count++];
        *image = (struct kernel_image){.code = traced->images[i].code};
        snprintf(image->target, sizeof image->target, KERNEL_TRACED_IMAGE "%.32s", traced->images[i].target);
    }
    free(traced);
    return err;
}

static enum core_err compile_with_images(struct kernel_request *r)
{
    _Static_assert(KERNEL_TARGETS + 10 <= KERNEL_IMAGES_MAX,
                   "two traced images, uses, merges, bins, hits, interim, dynamic, reach and `more` fit");
    uint8_t uses[KERNEL_PARAMETERS_MAX * USE_BYTES + 2], merges[KERNEL_PARAMETERS_MAX];
    uint8_t bins[KERNEL_BIN_SETS_MAX * KERNEL_BIN_SET_SIZE];
    struct writer w = writer_over(uses, sizeof uses);
    r->traced_too = !kernel_request_defines(r, "MYCEL_UNTRACED");
    enum core_err err = kernel_compile(r);
    if (err) return err;
    struct slice plain = r->bundle, hits = {0};
    struct kernel_bundle *b = malloc(sizeof *b);
    r->bundle = (struct slice){0};
    err = b ? kernel_bundle_read(b, plain) : CORE_ERR_NO_MEMORY;
    const bool prints = !err && !module_is(r->source) && kernel_printed_parameter(&b->signature) >= 0;
    if (prints) err = kernel_refuse(r->log, "printf isn't offered in a launch over arrays: try 'mycel kernel run'");
    if (!err && r->traced_bundle.data) err = add_traced(b, r->traced_bundle);
    r->usage.follows_pointers |= r->needs_cores;  // no GPU takes such a launch
    const bool asks_for_hits = module_is(r->source) && kernel_request_defines(r, "MYCEL_RECORD_HITS");
    if (!err && asks_for_hits && r->usage.atomics) err = hit_recorder_make(r, &b->signature, &hits);
    if (hits.data) b->images[b->image_count++] = (struct kernel_image){.target = KERNEL_HITS_IMAGE, .code = hits};
    if (!err) {
        write_uses(&w, &b->signature, r);
        b->images[b->image_count++] = (struct kernel_image){.target = KERNEL_USES_IMAGE, .code = {uses, w.size}};
        add_merges(b, &r->usage, merges);
        add_bins(b, &r->usage, writer_over(bins, sizeof bins));
        b->source = (struct slice){uses, 0};  // no holder needs it
        err = kernel_bundle_write(b, &r->bundle);
    }
    if (err && !prints) snprintf(r->log, sizeof r->log, "%s", core_error_text(err));
    release(&r->traced_bundle);
    release(&hits);
    release(&plain);
    free(b);
    return err;
}

// Interim code might show another order of the threads, or lack a recorder that the final code has (interim.h).
enum core_err kernel_compile_for_queue(struct kernel_request *r)
{
    r->has_recorder = false;
    r->fixes_shared = !kernel_request_defines(r, "MYCEL_SIZES_LAUNCHES");
    const enum core_err err = compile_with_images(r);
    if (err || !r->interim_note_size || !r->usage.shows_order || r->has_recorder) return err;
    release(&r->bundle);
    r->takes_interim = false;
    if (r->dependencies) rewind(r->dependencies);  // the same list is written again
    return compile_with_images(r);
}

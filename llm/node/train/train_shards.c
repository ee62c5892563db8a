// The shards of a new dataset, cut from the file with all its tokens. The file gives its space back on the way.
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/file.h"
#include "llm/node/train/train_data.h"
#include "node/store/shared_files.h"

static enum core_err put_parts(struct shared_store *store, const struct slice *parts, uint32_t count,
                               struct core_hash *root)
{
    uint64_t sizes[2];
    int fd;
    enum core_err err = shared_store_new_file(store, &fd);
    if (err) return err;
    for (uint32_t i = 0; i < count && !err; i++) {
        sizes[i] = parts[i].size;
        err = file_write(fd, parts[i]);
    }
    if (!err) err = shared_store_put_parts(store, fd, sizes, count, root);
    close(fd);
    return err;
}

static enum core_err put_shards(const struct train_data *d, struct shared_store *store,
                                const struct data_shards *shards, int fd, struct writer *list)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < shards->count && !err; i++) {
        const uint64_t at = (uint64_t)i * DATA_SHARD_BYTES;
        const struct slice shard = {d->text.data.train + at,
                                    i + 1 < shards->count ? DATA_SHARD_BYTES : shards->bytes - at};
        struct core_hash root;
        err = d->cancelled && atomic_load(d->cancelled) ? CORE_ERR_INTERRUPTED : put_parts(store, &shard, 1, &root);
        if (!err) write_hash(list, &root);
        (void)!fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)at, (off_t)shard.size);
    }
    return err;
}

enum core_err train_shards_make(struct train_data *d, struct shared_store *store, struct run_spec *spec, int fd,
                                bool has_held_out)
{
    const struct dataset *data = &d->text.data;
    struct data_shards *shards = spec_shards(spec);
    // A tenth of a large text would be wasted, so only its end is held out.
    const uint64_t held = MIN(data->held_out_size, DATA_SHARDS_HELD_OUT);
    const uint64_t spare = has_held_out ? 0 : data->held_out_size - held;
    shards->bytes = (data->train_size + spare) / sizeof(uint32_t) * sizeof(uint32_t);
    if (shards->bytes / DATA_SHARD_BYTES > DATA_SHARDS_MAX) return CORE_ERR_TOO_LARGE;
    shards->count = (uint32_t)(shards->bytes / DATA_SHARD_BYTES);
    if (d->is_dry) return CORE_ERR_OK;
    const size_t size = DATA_SHARDS_HEAD + (size_t)shards->count * CORE_HASH_SIZE;
    struct writer list = writer_over(malloc(size), size);
    if (!list.data) return CORE_ERR_NO_MEMORY;
    data_shards_write_head(&list, shards->bytes);
    enum core_err err = put_shards(d, store, shards, fd, &list);
    // After a failure, the list of the stored shards lets the caller release them.
    const struct slice parts[2] = {{list.data, list.size}, {data->held_out + spare, err ? 0 : held}};
    const enum core_err listed = put_parts(store, parts, 2, &spec->dataset);
    free(list.data);
    run_text_release(&d->text);
    if (!err) err = listed;
    return err ? err : run_text_open(store, spec, &d->text);
}

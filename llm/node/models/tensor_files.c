#include "llm/node/models/tensor_files.h"

#include "core/check.h"
#include "llm/model/inner_state.h"
#include "llm/model/tensors.h"

static uint32_t count_parts(const void *shape, uint64_t file_size)
{
    const struct tensor_file *f = shape;
    if (f->kind == CATALOG_RESIDUAL) return 1;
    if (f->kind != CATALOG_INNER) return tensors_count(&f->config);
    return file_size == inner_state_size(&f->config) ? 4 : 0;
}

static void part_place(const void *shape, uint32_t i, uint64_t file_size, uint64_t *offset, uint64_t *size)
{
    const struct tensor_file *f = shape;
    if (f->kind == CATALOG_RESIDUAL) {
        *offset = 0;
        *size = file_size;
        return;
    }
    if (f->kind == CATALOG_INNER) {  // a head, then three vectors (llm/model/inner_state.h)
        uint64_t vector = tensors_elements(&f->config) * sizeof(float), head = file_size - 3 * vector;
        *offset = i == 0 ? 0 : head + (i - 1) * vector;
        *size = i == 0 ? head : vector;
        return;
    }
    struct tensor t = tensors_at(&f->config, i);
    uint64_t element = f->kind == CATALOG_UPDATE ? 1 : sizeof(float);
    uint64_t base = f->kind == CATALOG_UPDATE ? 0 : SNAPSHOT_HEAD;
    if (f->kind == CATALOG_MOMENTUM) base += tensors_elements(&f->config) * sizeof(float);
    *offset = base + t.offset * element;
    *size = t.count * element;
}

static const struct catalog_format format = {sizeof(struct tensor_file), count_parts, part_place};

void tensor_file_offer(struct catalog *c, const struct core_hash *run, const struct core_hash *root, const char *name,
                       enum catalog_kind kind, uint64_t round, const struct model_config *config)
{
    catalog_add(c, run, root, name, &format, &(struct tensor_file){kind, round, *config});
}

const struct tensor_file *tensor_file_of(const struct catalog_object *o)
{
    check(o->format == &format);
    return (const struct tensor_file *)o->shape;
}

static enum core_err read_tensors(struct shared_store *s, const struct core_hash *root,
                                  const struct model_config *config, uint8_t *vector, size_t width)
{
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open(s->store, root, &index);
    pthread_mutex_unlock(&s->mutex);
    if (err) return err;
    if (index.part_count != tensors_count(config)) err = CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < index.part_count && !err; i++) {
        struct tensor t = tensors_at(config, i);
        err = index.parts[i].size == t.count * width ? shared_store_part(s, &index, i, vector + t.offset * width)
                                                     : CORE_ERR_MALFORMED;
    }
    object_index_free(&index);
    return err;
}

enum core_err shared_store_vector(struct shared_store *s, const struct core_hash *root,
                                  const struct model_config *config, float *vector)
{
    return read_tensors(s, root, config, (uint8_t *)vector, sizeof *vector);
}

enum core_err shared_store_update(struct shared_store *s, const struct core_hash *root,
                                  const struct model_config *config, int8_t *update)
{
    return read_tensors(s, root, config, (uint8_t *)update, sizeof *update);
}

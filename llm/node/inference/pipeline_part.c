#include "llm/node/inference/pipeline_part.h"

#include "core/json_values.h"
#include "node/net/send_queue.h"

json_t *pipeline_part_json(const struct pipeline_part *p)
{
    json_t *layers = p->from < p->end ? json_pack("[i, i]", (int)p->from, (int)p->end - 1) : json_array();
    return json_pack("{s:s, s:o, s:o}", "peer", p->name, "id", json_id(&p->peer), "layers", layers);
}

void pipeline_pass_on(struct network *network, const struct message_layers_rows *of, const struct pass_path *path,
                      const struct pass_texts *texts, uint32_t at, const float *rows, size_t size)
{
    uint8_t path_bytes[PASS_PATH_SIZE], text_bytes[PASS_TEXTS_SIZE];
    struct writer p = writer_over(path_bytes, sizeof path_bytes), t = writer_over(text_bytes, sizeof text_bytes);
    struct message m = {.type = MESSAGE_LAYERS_ROWS, .bulk = {(const uint8_t *)rows, size}};
    pass_write_path(&p, path);
    pass_write_texts(&t, texts);
    m.layers_rows = *of;
    m.layers_rows.path = (struct slice){path_bytes, p.size};
    m.layers_rows.texts = (struct slice){text_bytes, t.size};
    m.layers_rows.at = at;
    send_queue_send(network, &path->parts[at].peer, &m);
}

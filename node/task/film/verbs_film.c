// The verb film_frame: shows a film's frame on the live page after it has arrived. The client sends a small picture
// made by `mycel render` (tools/task/picture.h), so the bytes aren't another member's.
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/control/control_server.h"
#include "node/look/http.h"
#include "node/task/verbs_task.h"

enum { PICTURE_MOST = 256 << 10 };

// As a data: URL, the only form that the page's policy allows.
static json_t *read_picture(int fd)
{
    static const char head[] = "data:image/png;base64,";
    struct stat st;
    if (fd < 0 || fstat(fd, &st) || st.st_size <= 0 || st.st_size > PICTURE_MOST) return NULL;
    const size_t size = (size_t)st.st_size, room = sodium_base64_ENCODED_LEN(size, sodium_base64_VARIANT_ORIGINAL);
    uint8_t *bytes = malloc(size);
    char *text = malloc(sizeof head - 1 + room);
    json_t *picture = NULL;
    if (bytes && text && !file_read_at(fd, bytes, size, 0)) {
        memcpy(text, head, sizeof head - 1);
        sodium_bin2base64(text + sizeof head - 1, room, bytes, size, sodium_base64_VARIANT_ORIGINAL);
        picture = json_string(text);
    }
    free(bytes);
    free(text);
    return picture;
}

void verb_film_frame(struct http *http, struct session *s)
{
    static const char *const texts[] = {"film", "peer"}, *const numbers[] = {"frame", "first", "last", "here"};
    const int fd = session_take_file(s);
    json_t *picture = read_picture(fd), *frame = picture ? json_pack("{s:o}", "picture", picture) : NULL;
    if (fd >= 0) close(fd);
    for (size_t i = 0; frame && i < 2; i++)
        json_object_set_new(frame, texts[i], json_string(session_text(s, texts[i]) ? session_text(s, texts[i]) : "?"));
    for (size_t i = 0; frame && i < 4; i++)
        json_object_set_new(frame, numbers[i], json_integer(session_count(s, numbers[i], 0)));
    char *text = frame ? json_dumps(frame, JSON_COMPACT) : NULL;
    json_decref(frame);
    if (!text) {
        session_fail(s, CORE_ERR_USAGE, "send a small PNG", "there is no picture");
        return;
    }
    http_frame(http, text);
    free(text);
    session_end(s, 0, json_pack("{s:b}", "shown", http != NULL));
}

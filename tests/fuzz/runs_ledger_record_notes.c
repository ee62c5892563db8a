// A checkpoint from a stranger, a witness's key from a careless user, and the answers of a witness that lies.
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "runs/ledger/record/checkpoint.h"

enum { ROOM = 1024, TIME_S = 200 };

static void write_base64(struct writer *w, const uint8_t *bytes, size_t size)
{
    char text[128];
    sodium_bin2base64(text, sizeof text, bytes, size, sodium_base64_VARIANT_ORIGINAL);
    write_bytes(w, text, strlen(text));
}

// Writes the witness's key to `text`, and adds its cosignature to the note.
static void cosign(struct writer *note, struct writer *text, const struct core_key *key)
{
    uint8_t named[3 + CORE_ID_SIZE] = {'w', '\n', 4}, id[crypto_hash_sha256_BYTES], line[4 + 8 + CORE_SIG_SIZE] = {0};
    char message[ROOM], hex[9];
    memcpy(named + 3, key->id.bytes, CORE_ID_SIZE);
    crypto_hash_sha256(id, named, sizeof named);
    hex_encode(hex, id, 4);
    write_bytes(text, message, (size_t)snprintf(message, sizeof message, "w+%s+", hex));
    write_base64(text, named + 2, 1 + CORE_ID_SIZE);
    const int body = (int)((uint8_t *)memmem(note->data, note->size, "\n\n", 2) - note->data) + 1;
    const int size = snprintf(message, sizeof message, "cosignature/v1\ntime %d\n%.*s", TIME_S, body, note->data);
    memcpy(line, id, 4);
    line[11] = TIME_S;
    crypto_sign_detached(line + 12, NULL, (const uint8_t *)message, (size_t)size, key->secret);
    write_bytes(note, "\xe2\x80\x94 w ", 6);
    write_base64(note, line, sizeof line);
    write_u8(note, '\n');
}

// In memory of its own size, so that a sanitizer sees its end. `zeros` follow it.
static struct slice spoiled(struct reader *in, struct writer *w, size_t zeros)
{
    const size_t size = input_spoil(in, w->data, w->size, w->capacity);
    return (struct slice){memcpy(calloc(size + zeros + !size, 1), w->data, size), size};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct checkpoint made = {.name = "mycel/test", .size = 20, .root = {{7}}};
    uint8_t note_room[ROOM], key_room[ROOM];
    struct reader in = reader_over(data, size);
    struct writer note_out = writer_over(note_room, ROOM), key_out = writer_over(key_room, ROOM);
    if (sign_start()) abort();
    const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1});
    checkpoint_write(&note_out, &made, &key);
    cosign(&note_out, &key_out, &key);
    const struct slice note = spoiled(&in, &note_out, 0), text = spoiled(&in, &key_out, 1);
    struct checkpoint c;
    struct checkpoint_witness witness;
    struct slice line;
    const char *rest;
    uint64_t time_s = 0, known;
    const bool is_read = !checkpoint_read(note, &c) && !checkpoint_signed_by(note, &key.id);
    const bool is_cosigned = !checkpoint_witness_read((const char *)text.data, &witness, &rest) &&
                             !checkpoint_cosigned_by(note, &witness, &time_s, &line);
    check(!is_read || (c.size == made.size && tlog_hash_equal(&c.root, &made.root)));
    check(!is_cosigned || (time_s == TIME_S && line.data + line.size <= note.data + note.size));
    check((is_read && is_cosigned) || size > 0);  // without a change the fuzzer must reach the end
    (void)checkpoint_conflict_read((struct slice){data, size}, &known);
    free((void *)(uintptr_t)note.data);
    free((void *)(uintptr_t)text.data);
    return 0;
}

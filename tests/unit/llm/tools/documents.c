// Office documents: what a sheet or a page shows is read, hidden parts are left out and told, and what unpacks without
// end is refused at once. The documents have the parts that Excel, Word and LibreOffice write, and little else.
#include "tsan_start.h"

#include "unit/llm/tools/office.h"

// ---- Excel ----

static const char root[] = LINKS(LINK("r1", "officeDocument", "xl/workbook.xml"));
static const char links[] = LINKS(LINK("a", "worksheet", "worksheets/one.xml") LINK("b", "worksheet", "/xl/two.xml")
                                      LINK("c", "sharedStrings", "strings.xml") LINK("d", "styles", "styles.xml"));
static const char workbook[] =
    "<workbook xmlns:r='r'><workbookPr/><sheets><sheet name='FAQ' r:id='a'/><sheet name='Old' state='hidden' "
    "r:id='b'/></sheets></workbook>";
static const char strings[] =
    "<x:sst xmlns:x='x'><x:si><x:t>Frage</x:t></x:si><x:si><x:r><x:t>Ant</x:t></x:r><x:r><x:t>wort</x:t></x:r>"
    "<x:rPh sb='0' eb='1'><x:t>not this</x:t></x:rPh></x:si><x:si><x:t>Open_x000D_\nnow &amp; "
    "then?_x-001_</x:t></x:si></x:sst>";
static const char styles[] =
    "<styleSheet><numFmts><numFmt numFmtId='164' formatCode='0.00 \"EUR\"'/></numFmts>"
    "<cellStyleXfs><xf numFmtId='9'/></cellStyleXfs>"
    "<cellXfs><xf numFmtId='0'/><xf numFmtId='164'/><xf numFmtId='14'/></cellXfs></styleSheet>";

static void sheet_gives(const char *sheet, const char *expected)
{
    const char *const parts[][2] = {{"_rels/.rels", root},
                                    {"xl/workbook.xml", workbook},
                                    {"xl/_rels/workbook.xml.rels", links},
                                    {"xl/strings.xml", strings},
                                    {"xl/styles.xml", styles},
                                    {"xl/worksheets/one.xml", sheet},
                                    {"xl/two.xml", "<worksheet/>"},
                                    {NULL, NULL}};
    gives(parts, expected);
}

static void sheets_are_read_as_they_show(void **state)
{
    sheet_gives(
        "<worksheet><cols><col min='3' max='4' hidden='1'/></cols><sheetData>"
        "<row r='2'><c r='A2' t='s'><v>0</v></c><c r='B2' t='s'><v>1</v></c><c r='C2' t='str'><v>x</v></c></row>"
        "<row r='3'><c r='A3' t='s'><v>2</v></c><c r='B3' s='1'><f>1+1</f><v>2</v></c></row>"
        "<row r='4' hidden='1'><c r='A4' t='s'><v>2</v></c><c r='B4'><v>3</v></c></row>"
        "<row><c t='inlineStr'><is><t>Since?</t></is></c><c s='2'><v>45413</v></c></row>"
        "<row><c t='inlineStr'><is><t>True?</t></is></c><c t='b'><v>1</v></c></row>"
        "<row r='9'><c r='A9' t='inlineStr'><is><t>Sum?</t></is></c><c r='B9'><f>1+1</f></c></row>"
        "</sheetData></worksheet>",
        "user: Open\nnow & then?_x-001_|assistant: 2.00 EUR|\nuser: Since?|assistant: 2024-05-01|\nuser: "
        "True?|assistant: TRUE|\n");
    const struct row_totals *t = &summary.rows;
    leaves_out("1 hidden sheet, 1 hidden row, 1 hidden column, 1 formula without a value (open and save the file in "
               "its program)");
    assert_true(t->broken == 1);
    assert_string_equal(t->first, "row 9 of 'FAQ': it has no answer");
}

static void merged_cells_count_for_each_row(void **state)
{
    sheet_gives("<worksheet><sheetData>"
                "<row r='1'><c r='A1' t='str'><v>Fruit</v></c><c r='B1' t='str'><v>apple</v></c></row>"
                "<row r='2'><c r='A2'/><c r='B2' t='str'><v>pear</v></c></row>"
                "<row r='4'><c r='A4' t='str'><v>Title</v></c></row>"
                "<row r='5'><c r='D5' t='str'><v>far</v></c></row></sheetData>"
                "<mergeCells><mergeCell ref='A4:C4'/><mergeCell ref='A1:A3'/></mergeCells></worksheet>",
                "Fruit\tapple\nFruit\tpear\nTitle\n\t\t\tfar\n\n");
}

// ---- Word ----

static void word_documents_are_lines(void **state)
{
    static const char *const parts[][2] = {
        {"_rels/.rels", LINKS(LINK("r1", "officeDocument", "word/document.xml"))},
        {"word/_rels/document.xml.rels", LINKS(LINK("a", "styles", "styles.xml") LINK("b", "footnotes", "notes.xml"))},
        {"word/styles.xml",
         "<w:styles xmlns:w='w'><w:style w:styleId='berschrift1'><w:name w:val='heading 1'/></w:style>"
         "</w:styles>"},
        {"word/notes.xml",
         "<w:footnotes xmlns:w='w'><w:footnote w:id='2'><w:p><w:r><w:t>A note.</w:t></w:r></w:p></w:footnote>"
         "<w:footnote w:id='3'><w:p><w:r><w:t>Of deleted text.</w:t></w:r></w:p></w:footnote></w:footnotes>"},
        {"word/document.xml",
         "<w:document xmlns:w='w' xmlns:mc='m'><w:body>"
         "<w:p><w:r><w:t>Before</w:t><w:footnoteReference w:id='2'/></w:r></w:p>"
         "<w:p><w:pPr><w:pStyle w:val='berschrift1'/><w:tabs><w:tab w:val='left'/></w:tabs></w:pPr><w:r><w:t>Pool"
         "</w:t></w:r></w:p>"
         "<w:p><w:r><w:t xml:space='preserve'>Open </w:t></w:r><w:ins><w:r><w:t>daily</w:t></w:r></w:ins><w:del><w:r>"
         "<w:delText>never</w:delText></w:r></w:del><w:r><w:rPr><w:vanish/></w:rPr><w:t>secret</w:t></w:r><w:r>"
         "<w:br/><w:t>at 9</w:t></w:r></w:p>"
         "<w:tbl><w:tr><w:tc><w:p><w:r><w:t>a</w:t></w:r></w:p><w:p><w:r><w:t>b</w:t></w:r></w:p></"
         "w:tc><w:tc><w:p><w:r>"
         "<w:t>c</w:t></w:r></w:p></w:tc></w:tr></w:tbl>"
         "<mc:AlternateContent><mc:Choice><w:p><w:r><w:t>box</w:t></w:r></w:p></mc:Choice><mc:Fallback><w:p><w:r>"
         "<w:t>box</w:t></w:r></w:p></mc:Fallback></mc:AlternateContent></w:body></w:document>"},
        {NULL, NULL}};
    gives(parts, "Before[1]\n\nPool\n\nOpen daily\nat 9\na b\tc\nbox\n\n[1] A note.\n\n");
    leaves_out("1 hidden text, 1 deleted or struck-out text");
}

// As people write them in Word.
static void a_table_in_a_text_has_questions(void **state)
{
#define CELL(text) "<table:table-cell><text:p>" text "</text:p></table:table-cell>"
    static const char *const parts[][2] = {
        {"mimetype", "application/vnd.oasis.opendocument.text"},
        {"content.xml",
         "<o xmlns:table='t' xmlns:text='e'><text:h>Pool</text:h><table:table>"
         "<table:table-row>" CELL("Frage")
             CELL("Antwort") "</table:table-row>"
                             "<table:table-row>" CELL("Open") CELL(
                                 "Daily</text:p><text:p>at 9") "</table:table-row>"
                                                               "<table:table-row>" CELL("Dogs") CELL(
                                                                   "No") "</table:table-row></table:table><text:p>The "
                                                                         "end.</text:p></o>"},
        {NULL, NULL}};
    gives(parts, "user: Open|assistant: Daily\nat 9|\nuser: Dogs|assistant: No|\nPool\n\nThe end.\n\n");
}

// ---- OpenDocument ----

static void open_documents(void **state)
{
    static const char *const sheets[][2] = {
        {"mimetype", "application/vnd.oasis.opendocument.spreadsheet"},
        {"content.xml",
         "<o:document-content xmlns:o='o' xmlns:office='x' xmlns:table='t' xmlns:text='e' xmlns:style='s'>"
         "<style:style style:name='h'><style:table-properties table:display='false'/></style:style>"
         "<table:table table:name='Old' table:style-name='h'><table:table-row><table:table-cell><text:p>no</text:p>"
         "</table:table-cell></table:table-row></table:table>"
         "<table:table table:name='New'><table:table-column/><table:table-column table:visibility='collapse'/>"
         "<table:table-row><table:table-cell table:number-rows-spanned='2'><text:p>a<text:s "
         "text:c='2'/>b</text:p><text:p>c"
         "</text:p><office:annotation><text:p>comment</text:p></office:annotation></table:table-cell><table:table-cell>"
         "<text:p>hidden</text:p></table:table-cell><table:table-cell office:value='2.5'/></table:table-row>"
         "<table:table-row table:number-rows-repeated='2'><table:covered-table-cell/><table:table-cell/>"
         "<table:table-cell table:number-columns-repeated='2'><text:p>d</text:p></table:table-cell></table:table-row>"
         "<table:table-row table:visibility='filter'><table:table-cell><text:p>no</text:p></table:table-cell>"
         "</table:table-row><table:table-row table:number-rows-repeated='1048000'><table:table-cell/></table:table-row>"
         "</table:table></o:document-content>"},
        {NULL, NULL}};
    gives(sheets, "a  b c\t\t2.5\na  b c\t\td\td\n\t\td\td\n\n");
    leaves_out("1 hidden sheet, 1 hidden row, 1 hidden column, 1 comment");
    static const char *const text[][2] = {
        {"mimetype", "application/vnd.oasis.opendocument.text"},
        {"content.xml",
         "<o xmlns:office='x' xmlns:table='t' xmlns:text='e'><text:tracked-changes><text:p>old</text:p>"
         "</text:tracked-changes><text:h>Pool</text:h><text:p>Open<text:note><text:note-citation>1</text:note-citation>"
         "<text:note-body><text:p>Not in May.</text:p></text:note-body></text:note><text:tab/>daily</text:p></o>"},
        {NULL, NULL}};
    gives(text, "Pool\n\nOpen[1]\tdaily\n\n[1] Not in May.\n\n");
}

// ---- refusals ----

static void refuses(const char *part, const char *text, const char *expected)
{
    const char *const parts[][2] = {
        {"mimetype", "application/vnd.oasis.opendocument.text"}, {part, text}, {NULL, NULL}};
    assert_int_not_equal(read_parts(parts, NULL), CORE_ERR_OK);
    if (!strstr(why, expected)) assert_string_equal(why, expected);
}

static void hostile_documents_are_refused(void **state)
{
    refuses("content.xml", "<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>", "it declares a document type (DTD)");
    refuses("content.xml", "<!DOCTYPE a SYSTEM 'file:///etc/hostname'><a/>", "it declares a document type (DTD)");
    refuses("content.xml", "<a>&b;</a>", "it is damaged (undefined entity)");
    refuses("content.xml", "<a><b></a>", "it is damaged (mismatched tag)");
    refuses("other.xml", "<a/>", "a part of it is missing");
    refuses("META-INF/manifest.xml", "<manifest:encryption-data/>", "it is password-protected");
    enum { DEEP = 4000 };
    char *deep = malloc(3 * DEEP + 1);
    for (size_t i = 0; i < DEEP; i++) memcpy(deep + 3 * i, "<a>", 4);
    refuses("content.xml", deep, "nested deeper");
    free(deep);
    const char *const zip[][2] = {{"a.txt", "a"}, {NULL, NULL}};
    assert_int_equal(read_parts(zip, NULL), CORE_ERR_UNSUPPORTED);
    assert_string_equal(why, "it is a zip archive; unpack it and name the folder");
}

// Refused by what the archive says of it, before anything is unpacked.
static void what_unpacks_without_end_is_refused(void **state)
{
    const struct zipped_part parts[] = {
        {"mimetype", slice_of("application/vnd.oasis.opendocument.text")},
        {"content.xml", slice_of("<a>aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa</a>")}};
    const struct slice bytes = zipped(parts, 2, true);
    uint8_t *entry = memmem(bytes.data, bytes.size, "PK\1\2", 4);  // of the directory
    entry = memmem(entry + 4, bytes.size - (size_t)(entry + 4 - bytes.data), "PK\1\2", 4);
    entry[24]--;
    assert_int_equal(read_bytes_as("a", bytes, NULL, &(struct source_options){0}, &summary, why), CORE_ERR_MALFORMED);
    assert_string_equal(why, "it is damaged; fetch or save it again");
    entry[27] = 0x20;  // 512 MB
    assert_int_equal(read_bytes_as("a", bytes, NULL, &(struct source_options){0}, &summary, why), CORE_ERR_TOO_LARGE);
    assert_non_null(strstr(why, "it unpacks to more than 200 MB"));
    assert_int_equal(read_bytes_as("a", (struct slice){bytes.data, bytes.size / 2}, NULL, &(struct source_options){0},
                                   &summary, why),
                     CORE_ERR_MALFORMED);
    assert_non_null(strstr(why, "truncated"));
    // A directory of 256 MB.
    uint8_t *end = memmem(bytes.data, bytes.size, "PK\5\6", 4);
    end[15] = 0x10;
    assert_int_equal(read_bytes_as("a", bytes, NULL, &(struct source_options){0}, &summary, why), CORE_ERR_TOO_LARGE);
    assert_string_equal(why, "it has more parts than an office document");
    free((void *)bytes.data);
    // A row that is repeated as often as the file says.
    const char *const rows[][2] = {
        {"mimetype", "application/vnd.oasis.opendocument.spreadsheet"},
        {"content.xml", "<o xmlns:table='t' xmlns:text='e'><table:table><table:table-row table:number-rows-repeated="
                        "'1000000000'><table:table-cell table:number-columns-repeated='16384'><text:p>0123456789"
                        "</text:p></table:table-cell></table:table-row></table:table></o>"},
        {NULL, NULL}};
    assert_int_equal(read_parts(rows, NULL), CORE_ERR_TOO_LARGE);
}

// A long text in cells that are merged over many rows counts for each row.
static void merged_texts_are_limited(void **state)
{
    enum { LONG = 1000000, ROWS = 210, SIZE = LONG + ROWS * 64 + 256 };
    char *sheet = malloc(SIZE);
    assert_non_null(sheet);
    size_t size = (size_t)snprintf(sheet, SIZE, "<worksheet><sheetData><row><c t='str'><v>");
    memset(sheet + size, 'a', LONG);
    size += LONG;
    size += (size_t)snprintf(sheet + size, SIZE - size, "</v></c></row>");
    for (int i = 0; i < ROWS; i++)
        size += (size_t)snprintf(sheet + size, SIZE - size, "<row><c/><c><v>1</v></c></row>");
    snprintf(sheet + size, SIZE - size, "</sheetData><mergeCells><mergeCell ref='A1:A999'/></mergeCells></worksheet>");
    const char *const parts[][2] = {{"_rels/.rels", root},
                                    {"xl/workbook.xml", workbook},
                                    {"xl/_rels/workbook.xml.rels", links},
                                    {"xl/worksheets/one.xml", sheet},
                                    {NULL, NULL}};
    assert_int_equal(read_parts(parts, NULL), CORE_ERR_TOO_LARGE);
    assert_non_null(strstr(why, "it unpacks to more than 200 MB"));
    free(sheet);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sheets_are_read_as_they_show),
        cmocka_unit_test(merged_cells_count_for_each_row),
        cmocka_unit_test(a_table_in_a_text_has_questions),
        cmocka_unit_test(word_documents_are_lines),
        cmocka_unit_test(open_documents),
        cmocka_unit_test(hostile_documents_are_refused),
        cmocka_unit_test(what_unpacks_without_end_is_refused),
        cmocka_unit_test(merged_texts_are_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

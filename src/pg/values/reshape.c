/*
 * reshape.c
 *	  Rewrites the text of a value whose type has had its labels or attributes changed.
 *
 * ALTER TYPE ... RENAME VALUE, ADD ATTRIBUTE and DROP ATTRIBUTE change how the existing values of a
 * type are read and written. An older value that arrives later has the former text, which the type
 * does not accept any more. So the text is brought into the present form. The changed type can be
 * nested in other types: the column can be an array of it, for example. schema/late_rows/retype.c
 * describes how the value of a column is composed, as it was when the type changed, in these texts:
 *
 *	  keep					 a part that has not changed
 *	  label OLD NEW			 an enum, of which a label was renamed
 *	  array PART			 an array of such parts, likewise a range or a multirange
 *	  range PART
 *	  row N PART ... ADDED	 a row of N attributes, and how many were added. "drop" is a dropped one
 *
 * Called by conversion.c, and for stored rows by conflict/stored_rows.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "values/reshape.h"

/* Maximum nesting depth of types. Each level doubles the quotes in the text of a value. */
#define MAX_DEPTH 100

typedef enum Kind
{
	KEEP,
	DROP,
	LABEL,
	ARRAY,
	RANGE,
	ROW
} Kind;

static const char *const kinds[] = {
	[KEEP] = "keep",   [DROP] = "drop",   [LABEL] = "label",
	[ARRAY] = "array", [RANGE] = "range", [ROW] = "row",
};

struct RpReshape
{
	Kind kind;
	const char *old_label;
	const char *new_label;
	int nparts;
	RpReshape **parts;
	int nadded;
};

/* The texts that are still to be read. */
typedef struct Texts
{
	char *const *next;
	char *const *end;
} Texts;

static RpReshape *reshape_next(Texts *texts, int depth);
static void array_reshape(const RpReshape *part, const char *text, StringInfo out);
static void ranges_reshape(const RpReshape *part, const char *text, StringInfo out);
static void row_reshape(const RpReshape *row, const char *text, StringInfo out);

RpReshape *
rp_reshape_parse(const char *description)
{
	Datum array = OidFunctionCall3(F_ARRAY_IN, CStringGetDatum(description),
								   ObjectIdGetDatum(TEXTOID), Int32GetDatum(-1));
	Datum *datums;
	char **texts;
	Texts all;
	RpReshape *reshape;
	int n;

	deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &datums, NULL,
					  &n);
	if (n == 0 || strcmp(TextDatumGetCString(datums[0]), RP_RESHAPE) != 0)
		return NULL;
	texts = palloc_array(char *, n);
	for (int i = 1; i < n; i++)
		texts[i] = TextDatumGetCString(datums[i]);
	all = (Texts) {texts + 1, texts + n};
	reshape = reshape_next(&all, 0);
	if (all.next != all.end)
		rp_change_refuse();
	return reshape;
}

void
rp_change_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
			errmsg("malformed description of a type change"),
			errhint("Check whether replp2p.table_changes was modified manually."));
}

static const char *
text_next(Texts *texts)
{
	if (texts->next == texts->end)
		rp_change_refuse();
	return *texts->next++;
}

/* Read a part, and the parts in it. */
static RpReshape *
reshape_next(Texts *texts, int depth)
{
	const char *name = text_next(texts);
	RpReshape *reshape = palloc0_object(RpReshape);

	if (depth > MAX_DEPTH)
		rp_change_refuse();
	while (strcmp(kinds[reshape->kind], name) != 0)
	{
		if (++reshape->kind == lengthof(kinds))
			rp_change_refuse();
	}
	if (reshape->kind == LABEL)
	{
		reshape->old_label = text_next(texts);
		reshape->new_label = text_next(texts);
	}
	if (reshape->kind == ARRAY || reshape->kind == RANGE)
		reshape->nparts = 1;
	if (reshape->kind == ROW)
		reshape->nparts = pg_strtoint32(text_next(texts));
	if (reshape->nparts < 0 || reshape->nparts > texts->end - texts->next)
		rp_change_refuse();
	reshape->parts = palloc_array(RpReshape *, Max(reshape->nparts, 1));
	for (int i = 0; i < reshape->nparts; i++)
		reshape->parts[i] = reshape_next(texts, depth + 1);
	if (reshape->kind == ROW)
		reshape->nadded = pg_strtoint32(text_next(texts));
	if (reshape->nadded < 0 || reshape->nadded > MaxHeapAttributeNumber)
		rp_change_refuse();
	return reshape;
}

const char *
rp_reshape_apply(const RpReshape *reshape, const char *text)
{
	StringInfoData out;

	if (reshape->kind == LABEL)
		return strcmp(text, reshape->old_label) == 0 ? reshape->new_label : text;
	if (reshape->kind != ARRAY && reshape->kind != RANGE &&
		(reshape->kind != ROW || text[0] != '('))
		return text;
	CHECK_FOR_INTERRUPTS();
	initStringInfo(&out);
	if (reshape->kind == ARRAY)
		array_reshape(reshape->parts[0], text, &out);
	else if (reshape->kind == RANGE)
		ranges_reshape(reshape->parts[0], text, &out);
	else
		row_reshape(reshape, text, &out);
	return out.data;
}

/*
 * Read an element up to one of the characters in `ends`, without its quotes. Arrays, ranges and
 * rows write a quote in it as \" or "".
 */
static char *
element_read(const char **at, const char *ends, bool *quoted)
{
	StringInfoData element;
	bool in_quotes = false;

	initStringInfo(&element);
	*quoted = false;
	for (; **at != '\0' && (in_quotes || strchr(ends, **at) == NULL); (*at)++)
	{
		if (**at == '"' && !(in_quotes && (*at)[1] == '"'))
		{
			in_quotes = !in_quotes;
			*quoted = true;
			continue;
		}
		if ((**at == '"' || **at == '\\') && (*at)[1] != '\0')
			(*at)++;
		appendStringInfoChar(&element, **at);
	}
	return element.data;
}

/* Write the present text of an element, in quotes. */
static void
element_write(StringInfo out, const RpReshape *part, const char *element)
{
	appendStringInfoChar(out, '"');
	for (const char *c = rp_reshape_apply(part, element); *c != '\0'; c++)
	{
		if (*c == '"' || *c == '\\')
			appendStringInfoChar(out, '\\');
		appendStringInfoChar(out, *c);
	}
	appendStringInfoChar(out, '"');
}

/* An array can begin with its bounds, and have several dimensions: [0:1][1:1]={{a},{b}} */
static void
array_reshape(const RpReshape *part, const char *text, StringInfo out)
{
	const char *at = text + strcspn(text, "{");

	appendBinaryStringInfo(out, text, (int) (at - text));
	while (*at != '\0')
	{
		bool quoted;
		char *element;

		if (strchr("{},", *at) != NULL)
		{
			appendStringInfoChar(out, *at++);
			continue;
		}
		element = element_read(&at, ",}", &quoted);
		if (!quoted && pg_strcasecmp(element, "null") == 0)
			appendStringInfoString(out, element);
		else
			element_write(out, part, element);
	}
}

/* A range, such as [a,b), or a multirange, such as {[a,b),[c,)}. A missing bound is infinite. */
static void
ranges_reshape(const RpReshape *part, const char *text, StringInfo out)
{
	const char *at = text;

	while (*at != '\0')
	{
		bool begins = *at == '[' || *at == '(';

		appendStringInfoChar(out, *at++);
		for (int bound = 0; begins && bound < 2; bound++)
		{
			bool quoted;
			char *element = element_read(&at, ",])", &quoted);

			if (quoted || element[0] != '\0')
				element_write(out, part, element);
			if (*at != '\0')
				appendStringInfoChar(out, *at++);
		}
	}
}

/* A row, such as (a,"b c",). An empty attribute is null. */
static void
row_reshape(const RpReshape *row, const char *text, StringInfo out)
{
	const char *at = text;
	int written = 0;

	appendStringInfoChar(out, *at++);
	for (int i = 0; i < row->nparts; i++)
	{
		bool quoted;
		char *element = element_read(&at, ",)", &quoted);

		if (row->parts[i]->kind != DROP)
		{
			if (written++ > 0)
				appendStringInfoChar(out, ',');
			if (quoted || element[0] != '\0')
				element_write(out, row->parts[i], element);
		}
		if (i + 1 == row->nparts || *at != ',')
			break;
		at++;
	}
	for (int i = 0; i < row->nadded; i++)
	{
		if (written++ > 0)
			appendStringInfoChar(out, ',');
	}
	appendStringInfoString(out, at);
}

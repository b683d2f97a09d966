/*
 * translation.c
 *	  How the columns that a transaction describes correspond to those that its table has now.
 *
 * translate.c has the rules, and decides which changes the transaction had not seen. This file
 * applies them, one after the other.
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/translation.h"
#include "support/attempt.h"
#include "support/hash_table.h"
#include "support/texts.h"
#include "values/type_change.h"

/* The sources of one USING contain those of earlier ones, so their size can grow exponentially. */
#define MAX_SOURCES_SIZE (64 * 1024)

RpTranslation *
rp_translation_begin(const P2pRelation *described)
{
	RpTranslation *now = palloc0_object(RpTranslation);

	strlcpy(now->schema, described->schema, P2P_NAME_SIZE);
	strlcpy(now->name, described->name, P2P_NAME_SIZE);
	strlcpy(now->owner, described->owner, P2P_NAME_SIZE);
	now->columns = palloc0((Size) P2P_NAME_SIZE * Max(described->ncolumns, 1));
	now->retyped = palloc0_array(List *, Max(described->ncolumns, 1));
	now->fills = palloc0_object(RpFill);
	for (uint32 i = 0; i < described->ncolumns; i++)
		strlcpy(now->columns[i], described->columns[i].name, P2P_NAME_SIZE);
	return now;
}

/* Return a copy of what a translation says about columns. */
static RpTranslation *
translation_copy(const RpTranslation *now, uint32 ncolumns)
{
	RpTranslation *copy = palloc0_object(RpTranslation);

	copy->columns = palloc((Size) P2P_NAME_SIZE * Max(ncolumns, 1));
	copy->retyped = palloc_array(List *, Max(ncolumns, 1));
	copy->fills = palloc_array(RpFill, Max(now->nfills, 1));
	copy->nfills = now->nfills;
	memcpy(copy->columns, now->columns, (Size) P2P_NAME_SIZE * ncolumns);
	for (uint32 i = 0; i < ncolumns; i++)
		copy->retyped[i] = list_copy(now->retyped[i]);
	for (int i = 0; i < now->nfills; i++)
	{
		copy->fills[i] = now->fills[i];
		copy->fills[i].retyped = list_copy(now->fills[i].retyped);
	}
	return copy;
}

/* Return where a row has the value of a column, in the form of RP_USING_SOURCE; NIL: nowhere. */
static List *
source_find(const char *column, char *type, const P2pRelation *described, const RpTranslation *read)
{
	for (uint32 i = 0; i < described->ncolumns; i++)
	{
		if (strcmp(read->columns[i], column) == 0)
			return list_concat(list_make3(type, psprintf("%u", i), described->columns[i].type),
							   read->retyped[i]);
	}
	for (const RpFill *fill = read->fills; fill < read->fills + read->nfills; fill++)
	{
		if (strcmp(fill->column, column) == 0 && fill->known)
			return list_concat(list_make3(type, "", pstrdup(fill->value ? fill->value : "")),
							   fill->retyped);
	}
	return NIL;
}

/* Callback of rp_attempt(): replace a text by the List of its elements. */
static void
input_split(void *input)
{
	*(void **) input = rp_texts_split(*(void **) input);
}

/*
 * Return a change of a type in which the other columns of USING are replaced by their sources.
 * read is NULL if no USING has read the table.
 *
 * Raises no ERROR for a malformed change, because scans of the change logs also call this function,
 * and apply cannot skip a scan. An input that is left as it is fails when a value is converted.
 */
static char *
inputs_resolve(char *change, const P2pRelation *described, const RpTranslation *read)
{
	List *texts = rp_change_pairs(change);
	size_t size = 0;
	ListCell *cell;

	for (int i = 0; i + 1 < list_length(texts); i += 2)
	{
		void *input = list_nth(texts, i + 1);
		List *source;

		/* a source is an index into the row: only those count that are found here */
		if (strcmp(list_nth(texts, i), RP_USING_SOURCE) == 0)
			lfirst(list_nth_cell(texts, i)) = RP_USING_INPUT;
		if (read == NULL || strcmp(list_nth(texts, i), RP_USING_INPUT) != 0 ||
			!rp_attempt(input_split, &input) || list_length(input) != 2)
			continue;
		source = source_find(linitial(input), lsecond(input), described, read);
		foreach(cell, source)
			size += strlen(lfirst(cell));
		if (source == NIL || size > MAX_SOURCES_SIZE)
			continue;
		lfirst(list_nth_cell(texts, i)) = RP_USING_SOURCE;
		lfirst(list_nth_cell(texts, i + 1)) = rp_texts_join(source);
	}
	return texts != NIL ? rp_texts_join(texts) : change;
}

/* Apply the change of a column to the translation; return whether it made a difference. */
static bool
column_apply(RpTranslation *now, uint32 ncolumns, const RpTableChange *change)
{
	char *column = NULL;
	List **retyped = NULL;
	RpFill *fill = NULL;

	if (change->kind == RP_TABLE_OWNED)
	{
		if (strcmp(now->owner, change->column) != 0)
			return false;
		strlcpy(now->owner, change->new_name, P2P_NAME_SIZE);
		return true;
	}
	if (change->kind == RP_TABLE_RELOADED)
		return now->is_reloaded = true;
	if (change->kind == RP_TABLE_KEY)
		return now->other_key = true;
	if (change->kind == RP_FUNCTION_RENAMED)
	{
		now->functions = list_concat(now->functions, rp_texts_split(change->value));
		return true;
	}
	for (uint32 i = 0; i < ncolumns; i++)
	{
		if (strcmp(now->columns[i], change->column) != 0)
			continue;
		column = now->columns[i];
		retyped = &now->retyped[i];
	}
	for (int i = 0; i < now->nfills; i++)
	{
		if (strcmp(now->fills[i].column, change->column) != 0)
			continue;
		fill = &now->fills[i];
		retyped = &fill->retyped;
	}
	switch (change->kind)
	{
		case RP_COLUMN_ADDED:
			if (column != NULL || fill != NULL)
				return false; /* both nodes have added it, each for itself */
			now->fills = repalloc(now->fills, sizeof(RpFill) * (now->nfills + 1));
			fill = &now->fills[now->nfills++];
			memset(fill, 0, sizeof(RpFill));
			strlcpy(fill->column, change->column, P2P_NAME_SIZE);
			fill->known = change->known;
			fill->follows = !change->known && change->value != NULL;
			fill->value = change->known && change->value ? pstrdup(change->value) : NULL;
			return true;
		case RP_COLUMN_DROPPED:
			if (column != NULL)
				column[0] = '\0';
			if (fill != NULL)
				*fill = now->fills[--now->nfills];
			return column != NULL || fill != NULL;
		case RP_COLUMN_RENAMED:
			if (column != NULL)
				strlcpy(column, change->new_name, P2P_NAME_SIZE);
			if (fill != NULL)
				strlcpy(fill->column, change->new_name, P2P_NAME_SIZE);
			return column != NULL || fill != NULL;
		case RP_COLUMN_RETYPED:
			if (retyped != NULL)
				*retyped = lappend(*retyped, pstrdup(change->value));
			now->calls_functions |= retyped != NULL && rp_change_calls_functions(change->value);
			return retyped != NULL;
		default:
			return false;
	}
}

bool
rp_translation_follow(RpTranslation *now, RpTranslation **read, const P2pRelation *described,
					  const RpTableChange *change)
{
	RpTableChange resolved = *change;

	if (change->kind == RP_TABLE_READ)
		*read = translation_copy(now, described->ncolumns);
	if (change->kind == RP_COLUMN_RETYPED)
		resolved.value = inputs_resolve(change->value, described, *read);
	return column_apply(now, described->ncolumns, &resolved);
}

static uint64
text_hash(uint64 hash, const char *text)
{
	return hash_combine64(hash, hash_bytes_extended((const unsigned char *) text, strlen(text),
													rp_hash_seed()));
}

static uint64
texts_hash(uint64 hash, const List *texts)
{
	const ListCell *cell;

	foreach(cell, texts)
		hash = text_hash(hash, lfirst(cell));
	return hash;
}

uint64
rp_translation_hash(const RpTranslation *now, uint32 ncolumns)
{
	uint64 hash =
		text_hash(text_hash(text_hash(1 + now->other_key, now->schema), now->name), now->owner);

	for (uint32 i = 0; i < ncolumns; i++)
		hash = texts_hash(text_hash(hash, now->columns[i]), now->retyped[i]);
	for (int i = 0; i < now->nfills; i++)
	{
		hash = texts_hash(text_hash(hash, now->fills[i].column), now->fills[i].retyped);
		hash = now->fills[i].value ? text_hash(hash, now->fills[i].value)
								   : hash * 3 + now->fills[i].known + 2 * now->fills[i].follows;
	}
	return Max(hash, 1);
}

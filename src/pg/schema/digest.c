/*
 * digest.c
 *	  The digest of one definition, computed from texts.
 *
 * Called by definitions.c and relation_definition.c.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "schema/digest.h"
#include "support/texts.h"

void
rp_definition_add(RpDefinition *definition, char *structure, char *rest)
{
	if (structure != NULL)
		definition->structure = lappend(definition->structure, structure);
	if (rest != NULL)
		definition->rest = lappend(definition->rest, rest);
}

void
rp_definition_query(RpDefinition *definition, RpStatement *query, RpArg object)
{
	uint64 n = rp_statement_run(query, &object, 1);

	for (uint64 i = 0; i < n; i++)
		rp_definition_add(definition, SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1),
						  SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 2));
}

/* Return a hash of texts that does not depend on their order, in hexadecimal digits. */
static char *
texts_hash(List *texts)
{
	int length = atoi(RP_STRUCTURE_LENGTH);
	char *digits = palloc0(length + 1);
	StringInfoData all;
	ListCell *cell;
	Datum hash;

	list_sort(texts, rp_texts_compare);
	initStringInfo(&all);
	foreach(cell, texts)
		appendBinaryStringInfo(&all, lfirst(cell), strlen(lfirst(cell)) + 1);
	hash = DirectFunctionCall1(sha256_bytea, rp_arg_bytes(all.data, all.len).value);
	(void) hex_encode(VARDATA(DatumGetByteaP(hash)), length / 2, digits);
	return digits;
}

char *
rp_definition_digest(RpDefinition *definition)
{
	if (definition->structure == NIL)
		return NULL;
	return psprintf("%s%s", texts_hash(definition->structure), texts_hash(definition->rest));
}

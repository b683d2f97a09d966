/*
 * array_input.c
 *	  Splits the text of an array into the texts of its elements.
 *
 * Relies on: array_in() in PostgreSQL's arrayfuncs.c caches an ArrayMetaState in fn_extra, and uses
 * its delimiter if the element type is the same as in the call before.
 *
 * If a server differs: an array is misread if its elements are containers with another delimiter
 * than the comma.
 *
 * Test: "array_input" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "server/array_input.h"

ArrayType *
rp_array_split(Oid element, char *string)
{
	ArrayMetaState texts = {.element_type = TEXTOID};
	FmgrInfo input;

	get_type_io_data(TEXTOID, IOFunc_input, &texts.typlen, &texts.typbyval, &texts.typalign,
					 &texts.typdelim, &texts.typioparam, &texts.typiofunc);
	texts.typdelim =
		(char) GetSysCacheOid1(TYPEOID, Anum_pg_type_typdelim, ObjectIdGetDatum(element));
	fmgr_info(texts.typiofunc, &texts.proc);
	fmgr_info(F_ARRAY_IN, &input);
	input.fn_extra = &texts;
	/* no code of users: the elements are read as texts */
	return DatumGetArrayTypeP(InputFunctionCall(&input, string, TEXTOID, -1));
}

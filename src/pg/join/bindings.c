/*
 * bindings.c
 *	  Checks that the copied schema calls the same functions as that of the sponsor.
 *
 * pg_dump writes expressions as text. Parsing that text again can find a cast or an overloaded
 * function that another role has created since. It would run with the rights of each client of the
 * new node.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"

#include "join/bindings.h"
#include "support/catalog.h"
#include "support/texts.h"
#include "transfer/lists.h"

#define UNKNOWN_SQL "SELECT xid, b FROM (%s) b WHERE age(xid) <= 0 AND hash <> ALL ($1)"

List *
rp_join_bindings(RpJoin *join)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_BINDINGS);
	List *texts = NIL;

	for (int i = 0; i < rows->nrows; i++)
		texts = lappend(texts, pstrdup(rp_join_text(rows, i, 0)));
	return texts;
}

void
rp_join_bindings_check(List *bindings)
{
	RpArg known = {TEXTARRAYOID, rp_texts_array(bindings)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	rp_copy_namesakes_check(); /* this database may have had types before */
	n = rp_catalog_run(psprintf(UNKNOWN_SQL, rp_copy_bindings), SPI_OK_SELECT, &known, 1);
	for (uint64 i = 0; i < n; i++)
	{
		if (TransactionIdIsCurrentTransactionId(DatumGetTransactionId(rp_column(i, 1))))
			ereport(ERROR, errcode(ERRCODE_AMBIGUOUS_FUNCTION),
					errmsg("%s here, but not at the sponsor", TextDatumGetCString(rp_column(i, 2))),
					errdetail("The function, operator or cast is newer than the object that "
							  "would use it."),
					errhint(
						"Check it. At the sponsor, rename or remove it, or create the expression "
						"again so that it uses it. "
						"The join is retried automatically."));
	}
	rp_catalog_close(&catalog);
}

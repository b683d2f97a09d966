/*
 * undumped.h
 *	  Describes the parts of a schema that pg_dump omits, but on which rights depend.
 */
#ifndef RP_TRANSFER_UNDUMPED_H
#define RP_TRANSFER_UNDUMPED_H

#include "postgres.h"

/*
 * SQL for an object (d.classid, d.objid) with the columns of pg_identify_object(): its kind as
 * ALTER names it, and whether ALTER ... OWNER is possible. Parts follow the owner of another
 * object.
 */
#define RP_KIND_IN_ALTER "replace(replace(type, '-', ' '), ' object', '')"
#define RP_HAS_OWN_OWNER \
	"EXISTS (SELECT FROM pg_attribute WHERE attrelid = d.classid AND attname ~ 'owner$')" \
	" AND NOT EXISTS (SELECT FROM pg_depend p WHERE (p.classid, p.objid) = (d.classid, d.objid)" \
	"  AND (p.deptype = 'i' AND p.objsubid = 0 OR p.deptype = 'a' AND type = 'sequence'))"

/* Return the statements that follow a section of pg_dump's output, palloc'd. */
char *rp_undumped_pre_data(void);
char *rp_undumped_post_data(void);

/* The query for P2P_COPY_EXTENSION_FACTS; see list_columns.h. */
extern const char *const rp_extension_facts;

#endif /* RP_TRANSFER_UNDUMPED_H */

/*
 * undumped.h
 *	  Describes the parts of a schema that pg_dump omits, but on which rights depend.
 */
#ifndef RP_TRANSFER_UNDUMPED_H
#define RP_TRANSFER_UNDUMPED_H

#include "postgres.h"

/* Return the statements that follow a section of pg_dump's output, palloc'd. */
char *rp_undumped_pre_data(void);
char *rp_undumped_post_data(void);

#endif /* RP_TRANSFER_UNDUMPED_H */

/*
 * wal_buffers.h
 *	  Reads pages of the WAL that the server has not written yet.
 */
#ifndef RP_SERVER_WAL_BUFFERS_H
#define RP_SERVER_WAL_BUFFERS_H

#include "postgres.h"

#include "access/xlogdefs.h"

/* The name of the buffers' allocation in the view pg_shmem_allocations. */
#define RP_WAL_BUFFERS_NAME "XLOG Ctl"

/* Let this process find the buffers in that allocation. */
void rp_wal_buffers_attach(const char *allocation, Size size);

/*
 * Copy the page that begins at this LSN. Returns false if the buffers do not have it. The records
 * after the flush position can be incomplete, and only their checksums tell.
 */
bool rp_wal_buffers_read(XLogRecPtr page, char *copy);

#endif /* RP_SERVER_WAL_BUFFERS_H */

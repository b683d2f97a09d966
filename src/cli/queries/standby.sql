-- What the user must do before the program can set synchronous_standby_names = 'replp2p': a request, and a line.
-- The server connects to itself without a password, by its socket if it has one, as the role that has created it.
WITH own AS (
	SELECT current_setting('unix_socket_directories') <> '' AS by_socket, pg_get_userbyid(10)::text AS role
)
SELECT format('add this at the top of %s', current_setting('hba_file')),
	format(CASE WHEN by_socket THEN 'local  replication  %I  peer' ELSE 'host  replication  %I  localhost  ident' END, role)
FROM own WHERE (
	SELECT auth_method IN ('trust', 'peer', 'ident') FROM pg_hba_file_rules
	WHERE (type = 'local') = by_socket AND 'replication' = ANY (database) AND user_name && ARRAY['all', role]
	LIMIT 1) IS NOT TRUE
UNION ALL
SELECT 'set this, and restart', format('max_wal_senders = %s', count(*) + 10)
FROM pg_stat_replication HAVING count(*) >= current_setting('max_wal_senders')::int
UNION ALL
SELECT 'let commits wait for replp2p and for all the other synchronous standbys, as in this example, and reload',
	'synchronous_standby_names = ''2 (replp2p, standby1)'''
WHERE current_setting('synchronous_standby_names') <> ''

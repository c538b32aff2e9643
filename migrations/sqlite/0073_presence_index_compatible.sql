-- The table has one row for each start of a process, and updating this index doubled the cost of every keep-alive.
DROP INDEX presence_heard;

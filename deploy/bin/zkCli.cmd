@echo off
rem The shell of ZooKeeper on Windows: passes its arguments to "picket cli".
setlocal
if not defined PICKET_NODE set "PICKET_NODE=node"
"%PICKET_NODE%" "%~dp0picket.js" cli %*
exit /b %errorlevel%

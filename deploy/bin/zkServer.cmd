@echo off
rem Runs a peer in the foreground on Windows, from zoo.cfg in ZOOCFGDIR or in conf beside bin.
setlocal
if not defined PICKET_NODE set "PICKET_NODE=node"
if not defined ZOOCFGDIR set "ZOOCFGDIR=%~dp0..\conf"
if "%~1"=="" goto run
if "%~1%~2"=="start" goto run
echo Usage: zkServer.cmd [start]. Ctrl-C stops the server. 1>&2
exit /b 2
:run
"%PICKET_NODE%" "%~dp0picket.js" server "%ZOOCFGDIR%\zoo.cfg"
exit /b %errorlevel%
